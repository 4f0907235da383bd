"""Puts the sqsd binary and its licences into the wheel.

The release script passes a binary, its version and its platform in SQSD_WHEEL_* variables. Without them, as in an installation from a Git
URL or a clone, the binary is built with Go for this machine.
"""

import os
import re
import shutil
import subprocess
import tempfile
from pathlib import Path
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface

REPOSITORY = Path(__file__).resolve().parents[4]

# The Linux binaries are static, so they run with glibc and with musl. Go requires macOS 12.
PLATFORM_TAGS = {
    "linux/amd64": "manylinux_2_17_x86_64.musllinux_1_1_x86_64",
    "linux/arm64": "manylinux_2_17_aarch64.musllinux_1_1_aarch64",
    "darwin/amd64": "macosx_12_0_x86_64",
    "darwin/arm64": "macosx_12_0_arm64",
    "windows/amd64": "win_amd64",
    "windows/arm64": "win_arm64",
}


def version() -> str:
    if given := os.environ.get("SQSD_WHEEL_VERSION"):
        return given
    source = (REPOSITORY / "cmd/internal/version/version.go").read_text(encoding="utf-8")
    number: str = re.findall(r'const number = "(.+)"', source)[0]
    return number


class BinaryHook(BuildHookInterface[Any]):
    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        self.output = tempfile.TemporaryDirectory()  # deleted with the hook, after the wheel is written
        output = Path(self.output.name)
        if given := os.environ.get("SQSD_WHEEL_BINARY"):
            binary = Path(given)
            build_data["tag"] = "py3-none-" + PLATFORM_TAGS[os.environ["SQSD_WHEEL_PLATFORM"]]
        else:
            go("build", "-o", str(output), "./cmd/sqsd")
            binary = next(output.iterdir())
            build_data["infer_tag"] = True
        build_data["pure_python"] = False
        build_data["shared_scripts"] = {str(binary): binary.name}
        licenses = output / "THIRD_PARTY_LICENSES"
        licenses.write_bytes(go("run", "./cmd/internal/licenses", str(binary.resolve())))
        build_data["extra_metadata"] = {str(file): file.name for file in (REPOSITORY / "LICENSE", licenses)}


def go(*arguments: str) -> bytes:
    if not shutil.which("go"):
        raise RuntimeError("building sqsd from source requires Go on the PATH; install Go, or install a built wheel")
    return subprocess.check_output(["go", *arguments], cwd=REPOSITORY, env={**os.environ, "CGO_ENABLED": "0"})
