// Image builds the last stage of a Dockerfile for several architectures, without a daemon or privileges, and writes an OCI archive.
//
//	go run ./cmd/internal/image DOCKERFILE TAG DIRECTORY >image.tar
//
// DIRECTORY has a subdirectory for each architecture, such as amd64. It stands in for the earlier stages: COPY finds its sources there by
// their base names. The archive has no timestamps, so equal files give an equal digest.
package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log"
	"os"
	"path"
)

// The image has Docker's media types, because Podman ignores the health check in an OCI configuration.
const mediaPrefix = "application/vnd.docker."

// repository is the name under which a container engine loads the archive.
const repository = "sqsd"

type object = map[string]any

func main() {
	log.SetFlags(0)
	if len(os.Args) != 4 {
		log.Fatal("usage: image DOCKERFILE TAG DIRECTORY")
	}

	dockerfile, err := os.ReadFile(os.Args[1])
	if err == nil {
		err = build(os.Stdout, string(dockerfile), os.Args[2], os.DirFS(os.Args[3]))
	}
	if err != nil {
		log.Fatal("image: ", err)
	}
}

func build(w io.Writer, dockerfile, tag string, files fs.FS) error {
	s, err := parseLastStage(dockerfile)
	if err != nil {
		return err
	}
	architectures, err := fs.ReadDir(files, ".")
	if err != nil {
		return err
	}

	a := &archive{out: tar.NewWriter(w)}
	var images, classic []object
	for i, arch := range architectures {
		layer, err := s.layer(files, arch.Name())
		if err != nil {
			return err
		}

		name := repository + ":" + tag
		if i > 0 { // in Docker's classic image store, a name has only one architecture
			name += "-" + arch.Name()
		}
		image, entry := a.addImage(name, arch.Name(), s.config, layer)
		images = append(images, image)
		classic = append(classic, entry)
	}

	index := a.addManifest("distribution.manifest.list.v2+json", object{"manifests": images})
	index["annotations"] = object{
		"org.opencontainers.image.ref.name": tag, "io.containerd.image.name": "docker.io/library/" + repository + ":" + tag,
	}

	a.addFile("manifest.json", a.encode(classic))
	a.addFile("index.json", a.encode(object{"schemaVersion": 2, "manifests": []object{index}}))
	a.addFile("oci-layout", a.encode(object{"imageLayoutVersion": "1.0.0"}))
	return a.close()
}

// layer returns the image's file system as a tar archive. Its modes do not depend on the builder's umask.
func (s *stage) layer(files fs.FS, arch string) ([]byte, error) {
	var layer bytes.Buffer
	a := &archive{out: tar.NewWriter(&layer)}
	for _, c := range s.copies {
		source := path.Join(arch, c.source)
		info, err := fs.Stat(files, source)
		if err != nil {
			return nil, err
		}

		header := tar.Header{Name: c.target, Mode: 0o644, Uid: c.user, Gid: c.group}
		if info.Mode()&0o100 != 0 {
			header.Mode = 0o755
		}

		var content []byte
		if info.IsDir() { // a mount point
			header.Name = c.target + "/"
			header.Typeflag = tar.TypeDir
		} else if content, err = fs.ReadFile(files, source); err != nil {
			return nil, err
		}
		a.add(header, content)
	}

	err := a.close()
	return layer.Bytes(), err
}

// archive writes a tar archive, and reports its errors on close. The methods that add a blob return its OCI descriptor.
type archive struct {
	out *tar.Writer
	err error
}

// addImage also returns the image's entry in manifest.json, which Docker's classic image store reads instead of the index.
func (a *archive) addImage(name, arch string, c config, layer []byte) (image, entry object) {
	var compressed bytes.Buffer
	z := gzip.NewWriter(&compressed)
	_, err := z.Write(layer)
	a.err = errors.Join(a.err, err, z.Close())

	rootfs := object{"type": "layers", "diff_ids": []string{digest(layer)}}
	settings := a.encode(object{"os": "linux", "architecture": arch, "config": c, "rootfs": rootfs})
	image = a.addManifest("distribution.manifest.v2+json", object{
		"config": a.addBlob("container.image.v1+json", settings),
		"layers": []object{a.addBlob("image.rootfs.diff.tar.gzip", compressed.Bytes())},
	})

	image["platform"] = object{"os": "linux", "architecture": arch}
	return image, object{"RepoTags": []string{name}, "Config": blobPath(settings), "Layers": []string{blobPath(compressed.Bytes())}}
}

func (a *archive) addManifest(mediaType string, manifest object) object {
	manifest["schemaVersion"] = 2
	manifest["mediaType"] = mediaPrefix + mediaType
	return a.addBlob(mediaType, a.encode(manifest))
}

func (a *archive) addBlob(mediaType string, content []byte) object {
	a.addFile(blobPath(content), content)
	return object{"mediaType": mediaPrefix + mediaType, "digest": digest(content), "size": len(content)}
}

func (a *archive) addFile(name string, content []byte) {
	a.add(tar.Header{Name: name, Mode: 0o644}, content)
}

func (a *archive) add(header tar.Header, content []byte) {
	header.Size = int64(len(content))
	if a.err == nil {
		a.err = a.out.WriteHeader(&header)
	}
	if a.err == nil {
		_, a.err = a.out.Write(content)
	}
}

func (a *archive) encode(value any) []byte {
	text, err := json.Marshal(value)
	a.err = errors.Join(a.err, err)
	return text
}

func (a *archive) close() error { return errors.Join(a.err, a.out.Close()) }

func digest(content []byte) string { return fmt.Sprintf("sha256:%x", sha256.Sum256(content)) }

func blobPath(content []byte) string { return fmt.Sprintf("blobs/sha256/%x", sha256.Sum256(content)) }
