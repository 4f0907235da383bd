#!/usr/bin/env bash
# Lints and type-checks the Python and npm packages, builds them with the release script, and tests them as a user would: installed outside
# the checkout, without Go on the PATH. The installation from a Git URL uses the last commit. --lint only lints and type-checks.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
root=$(cd "$here/../../.." && pwd)
work=$(mktemp -d)
trap 'wait; rm -rf "$work"' EXIT
cd "$work"

# With the same -trimpath setting as the Go tests, the builds reuse what those have compiled.
GOFLAGS="-trimpath=false $(go env GOFLAGS)"
export GOFLAGS
python=$(python3 -c 'import sys; print(sys.executable)')
mkdir path
ln -s "$(node -p process.execPath)" "$(command -v sh)" path

step() { printf '%4ss  %s\n' "$SECONDS" "$*"; }

# without_go runs a command with only node and sh on the PATH.
without_go() { PATH=$work/path "$@"; }

# example prints the code blocks of one language in a section of the manual.
example() { # heading, language, page
	awk -v heading="## $1" -v fence='```'"$2" '
		/^## / { inside = $0 == heading }
		/^```/ { code = inside && $0 == fence; next }
		code' "$root/docs/${3:-use/testing}.md"
}

# serve runs an installed binary as a durable server and makes it the shell's endpoint. On a developer's machine that would be AWS, so no
# test may reach it.
serve() { # binary
	exec 3< <(PATH=$work/path exec "$1" --listen 127.0.0.1:0 --admin-listen 127.0.0.1:0 --shards 1 --data-dir "$PWD.data" --log-level error)
	local server=$! banner
	# shellcheck disable=SC2064
	trap "kill $server" EXIT
	read -r -u 3 banner
	export AWS_ENDPOINT_URL=${banner##* } AWS_ENDPOINT_URL_SQS=${banner##* } AWS_REGION=us-east-1 AWS_DEFAULT_REGION=us-east-1
	export AWS_ACCESS_KEY_ID=shell AWS_SECRET_ACCESS_KEY=shell AWS_EC2_METADATA_DISABLED=true
	export AWS_CONFIG_FILE=/dev/null AWS_SHARED_CREDENTIALS_FILE=/dev/null
	unset AWS_PROFILE AWS_DEFAULT_PROFILE AWS_IGNORE_CONFIGURED_ENDPOINT_URLS AWS_ENDPOINT_URL_SNS AWS_ENDPOINT_URL_STS
}

# expect_unused checks that the server of serve works, and that no test has created a queue in it.
expect_unused() { # binary
	local queues
	"$1" queue create only --endpoint "$AWS_ENDPOINT_URL" >/dev/null
	queues=$("$1" queue list --endpoint "$AWS_ENDPOINT_URL")
	if [ "$(sed 1d <<<"$queues" | cut -d ' ' -f 1)" != only ]; then
		printf "a test reached the shell's endpoint:\n%s\n" "$queues"
		return 1
	fi
}

# expect_licenses checks that an installed package has the licences of sqsd, of Go and of every module in its binary.
expect_licenses() { # binary, directory, directory of the third-party licences if it differs
	local names name
	cmp "$root/LICENSE" "$2/LICENSE"
	names=$(go version -m "$1" | awk 'NR == 1 { print $NF } $1 == "dep" { print $2 "@" $3 }')
	for name in $names; do
		grep -qF "$name/" "${3:-$2}/THIRD_PARTY_LICENSES" || { echo "$2 lacks the licence of $name" && return 1; }
	done
}

lint_python() (
	"$python" -m venv tools
	tools/bin/pip install --quiet --no-compile --no-deps -r "$here/python/requirements-lint.txt" -r "$here/python/requirements-test.txt"
	cd "$here/python"
	"$work/tools/bin/ruff" check --no-cache --quiet
	"$work/tools/bin/ruff" format --no-cache --quiet --diff
	"$work/tools/bin/mypy" --cache-dir "$work/mypy"
	for script in drained.py move.py; do
		cp "$root/docs/start/$script" "$work"
		"$work/tools/bin/ruff" check --no-cache --quiet --config pyproject.toml "$work/$script"
		"$work/tools/bin/mypy" --cache-dir "$work/mypy" --ignore-missing-imports "$work/$script"
	done
	mkdir "$work/manual"
	cp "$root"/docs/site/*.py "$work/manual"
	"$work/tools/bin/ruff" format --no-cache --quiet --diff --config pyproject.toml "$work/manual"
	# Each Python block of the guide and the recipes is a program.
	awk -v dir="$work/manual" '/^```/ { file = $0 == "```python" ? dir "/block" ++n ".py" : ""; next } file { print >file }' \
		"$root"/docs/start/queues.md "$root"/docs/use/recipes/*.md
	"$work/tools/bin/ruff" check --no-cache --quiet --config pyproject.toml "$work/manual"
	"$work/tools/bin/mypy" --cache-dir "$work/mypy" --ignore-missing-imports "$work/manual"
)

# lint_npm also installs the test runners and the SDK, in a parent directory of the project that test_npm creates.
lint_npm() (
	mkdir js
	cd js
	cp -r "$here"/npm/{*.json,src,test} .
	npm ci --ignore-scripts --no-audit --no-fund --loglevel=error
	node_modules/.bin/biome ci --error-on-warnings --colors=off
	node_modules/.bin/tsc --noEmit
)

# install_python creates an empty virtual environment and installs into it.
install_python() { # directory, pip arguments…
	"$python" -m venv --without-pip "$1"
	"$work/tools/bin/pip" --python "$1/bin/python" install --quiet "${@:2}"
}

test_wheel() (
	without_go install_python venv --no-index release/*.whl
	expect_licenses venv/bin/sqsd venv/lib/*/site-packages/sqsd-*.dist-info/extra_metadata
	tools/bin/pip --python venv/bin/python install --quiet --no-compile --no-deps -r "$here/python/requirements-test.txt"
	mkdir py py-manual
	cp -r "$here"/python/{pyproject.toml,tests} py
	example pytest python >py-manual/test_manual.py
	example "Testing a handler" python use/handlers >py-manual/test_handler.py
	cd py
	serve ../venv/bin/sqsd
	without_go ../venv/bin/pytest -q
	cd ../py-manual
	without_go ../venv/bin/pytest -q
	example pytest toml >pyproject.toml
	without_go ../venv/bin/pytest -q
	expect_unused ../venv/bin/sqsd
)

# test_old_pytest checks the plugin under the oldest pytest that runs on Python 3.10, because it is loaded into unrelated projects too.
test_old_pytest() (
	install_python venv-old --no-compile release/*.whl pytest==6.2.5 pluggy==0.13.1
	mkdir py-old
	cd py-old
	cp "$here/python/tests/test_reports.py" .
	# This version's assertion rewriting uses parts of Python that were removed later.
	without_go ../venv-old/bin/pytest -q -p pytester --assert=plain
)

# test_git_url installs from a new repository. The checkout may be shallow, and pip's partial clone of that makes git 2.39 fork without end.
test_git_url() (
	git init --quiet repository
	git -C "$root" archive HEAD | tar -C repository -xf -
	git -C repository add --all --force
	git -C repository -c user.name=test -c user.email=test@localhost commit --quiet --no-gpg-sign --no-verify --message test
	install_python venv-git "git+file://${work// /%20}/repository#subdirectory=cmd/sqsd/packages/python"
	expect_licenses venv-git/bin/sqsd venv-git/lib/*/site-packages/sqsd-*.dist-info/extra_metadata
	without_go venv-git/bin/python -c 'import sqsd; sqsd.Sqsd().advance(30)'
)

test_npm() (
	mkdir js/project
	cd js/project
	echo '{}' >package.json
	without_go "$(command -v npm)" install --offline --no-audit --no-fund --loglevel=error --save-dev "$work"/release/sqsd-universal-npm-*.tgz
	expect_licenses node_modules/sqsd/bin/*/sqsd node_modules/sqsd node_modules/sqsd/bin/*
	cp -r "$here/npm/test" .
	example "Vitest, Jest and node:test" js >manual.test.mjs
	example "Testing a handler" js use/handlers >handler.test.mjs
	serve node_modules/.bin/sqsd
	without_go ../node_modules/.bin/vitest run --testTimeout=120000 --hookTimeout=120000 manual.test.mjs handler.test.mjs
	without_go node --test --test-reporter=spec test/*.test.mjs
	expect_unused node_modules/.bin/sqsd
)

# outdated_tests prints a release's test files that this tree has changed or removed, or all of them if it has changed a helper.
outdated_tests() ( # released directory, current directory, pattern of test files
	cd "$1"
	find . -type f | while read -r file; do
		cmp -s "$file" "$2/$file" || find "$file" -name "$3" | grep . || find . -name "$3"
	done | sort -u
)

# released_wheel checks the package against a release's public names, and runs that release's tests on the installed wheel.
released_wheel() ( # version, packages directory
	tools/bin/python "$here/python/check_api.py" "$2/python/src"
	tests=$(outdated_tests "$2/python/tests" "$here/python/tests" 'test_*.py')
	[ -n "$tests" ] || return 0
	mkdir "py-$1"
	cd "py-$1"
	cp -r "$2"/python/{pyproject.toml,tests} .
	serve ../venv/bin/sqsd
	# shellcheck disable=SC2086
	without_go ../venv/bin/pytest -q ${tests//.\//tests/}
	expect_unused ../venv/bin/sqsd
)

# released_types prints TypeScript that compiles only if the installed package can stand in for the release in ./src.
released_types() {
	cat <<-'END'
		import type * as released from "./src/index.js";
		import * as current from "sqsd";
		// Public drops private members, which would make two copies of a class incompatible.
		type Public<T> = T extends Promise<infer U> ? Promise<Public<U>> : T extends Date ? T
		  : T extends (...args: infer A) => infer R ? (...args: A) => Public<R> : { [K in keyof T]: Public<T[K]> };
		type Kept<Old extends New, New> = Old;
		current satisfies Public<typeof released>;
	END
	sed -n 's/^export type {\(.*\)}.*/\1/p' src/index.ts | grep -oE '\w+' | sed 's/.*/type & = Kept<keyof released.&, keyof current.&>;/'
}

# released_npm is released_wheel for the npm package.
released_npm() ( # version, packages directory
	mkdir "js/$1"
	cd "js/$1"
	cp -RP ../project/{package.json,node_modules} "$2"/npm/{src,test} .
	released_types >api.ts
	../node_modules/.bin/tsc --ignoreConfig --noEmit --strict --skipLibCheck --module node16 --types node api.ts
	tests=$(outdated_tests test "$here/npm/test" '*.test.mjs')
	[ -n "$tests" ] || return 0
	serve node_modules/.bin/sqsd
	# shellcheck disable=SC2086
	without_go node --test --test-reporter=spec ${tests//.\//test/}
	expect_unused node_modules/.bin/sqsd
)

step "lint and build"
lint_npm &
lint_python
if [ "${1:-}" = --lint ]; then
	wait $!
	exit
fi
"$root/docs/deploy/package.sh" --only wheel,npm --out release "$(go env GOHOSTOS)/$(go env GOHOSTARCH)"
wait $!
step "install and test"
test_git_url &
test_wheel
test_old_pytest
test_npm
wait $!
read -r version source < <(go run -C "$root" ./jepsen/harness/previous)
step "compatibility with $version"
released_wheel "$version" "$source/cmd/sqsd/packages"
released_npm "$version" "$source/cmd/sqsd/packages"
step "done"
