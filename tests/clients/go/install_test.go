// These tests build the programs of client/go/README.md in modules outside the checkout, and run
// them against `kvd --dev`. Dependencies come from this machine's module cache.

package tests

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	_ "go.opentelemetry.io/otel/sdk/trace/tracetest" // Puts it into the cache, for a recipe.

	"git.example.org/kvd.git/client/go/internal/testnode"
)

const (
	module  = "git.example.org/kvd.git/client/go"
	library = "../../../client/go"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// examples returns the first program of the page, its test fixture, and the recipes as one file.
func examples() (first, fixture, recipes string) {
	page := string(must(os.ReadFile(library + "/README.md")))
	blocks := regexp.MustCompile("(?s)```go\n(.*?)```").FindAllStringSubmatch(page, -1)
	recipes = "package main\n"
	for _, block := range blocks[2:] {
		recipes += block[1]
	}
	return blocks[0][1], blocks[1][1], recipes
}

// shell runs a script in a new folder with these files, beside a new node, and returns its output.
func shell(t *testing.T, files map[string]string, script string) string {
	folder, output := t.TempDir(), []byte{}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(folder, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	code := testnode.RunWithDev(func() int {
		command := exec.Command("bash", "-euc", `
			export GOPROXY="file://$(go env GOMODCACHE)/cache/download" GOSUMDB=off
			export GOFLAGS="$(go env GOFLAGS) -mod=mod -modcacherw"
			cp "$library/go.sum" .
			printf 'module example\ngo 1.27.0\nrequire %s v0.15.0\n' "$module" >go.mod
			`+script)
		command.Dir = folder
		command.Env = append(os.Environ(), "module="+module, "library="+must(filepath.Abs(library)))
		output, _ = command.CombinedOutput()
		return command.ProcessState.ExitCode()
	})
	if code != 0 {
		t.Fatalf("the script ended with %d:\n%s", code, output)
	}
	return string(output)
}

func TestEveryRecipeRunsWithTheModuleOfACheckoutBesideGeneratedStubs(t *testing.T) {
	_, _, recipes := examples()
	calls := string(must(os.ReadFile("testdata/recipes.go")))
	functions := regexp.MustCompile(`(?m)^func (\w+\()`)
	for _, function := range functions.FindAllStringSubmatch(recipes, -1) {
		if !strings.Contains(calls, function[1]) {
			t.Errorf("testdata/recipes.go does not call %s)", function[1])
		}
	}
	shell(t, map[string]string{"recipes.go": recipes, "main.go": calls}, `
		cp "$library"/../../tests/clients/go/go.{mod,sum} .
		go mod edit -module example -replace "$module=$library"
		go build google.golang.org/protobuf/cmd/protoc-gen-go
		protoc -I "$library/../../proto" --plugin=./protoc-gen-go --go_out=. \
			kvd/v1/kv.proto kvd/v1/cluster.proto
		go run .`)
}

// The second run of the test passes only if it gets an empty node again.
func TestTheFixtureGivesEachTestANodeOfItsOwn(t *testing.T) {
	_, fixture, _ := examples()
	t.Setenv("program", must(filepath.Abs(must(exec.LookPath(testnode.Program())))))
	output := shell(t, map[string]string{"app_test.go": fixture}, `
		mkdir bin
		ln -s "$program" bin/kvd
		go mod edit -replace "$module=$library"
		PATH="$PWD/bin:$PATH" go test -vet=off -count=2 -v .`)
	if strings.Count(output, "--- PASS") != 2 {
		t.Errorf("the test did not pass twice:\n%s", output)
	}
}

// git is told to find the module's repository in a folder. The zip file that Go makes of it is what
// a module proxy would serve, and the second install takes it from such a folder.
func TestTheFirstProgramRunsWithTheModuleFromGitAndFromItsZipFile(t *testing.T) {
	first, _, _ := examples()
	output := shell(t, map[string]string{"main.go": first}, `
		export GIT_CONFIG_GLOBAL="$PWD/gitconfig" GIT_ALLOW_PROTOCOL=https:file
		export GOMODCACHE="$PWD/_cache"
		git config --global url."file://$PWD/_git".insteadOf "https://${module%.git/*}"
		git config --global --add url."file://$PWD/_git".insteadOf "https://${module%/client/go}"
		git init -q -b main _git
		mkdir _git/client
		cp -r "$library" _git/client/go
		git -C _git add .
		git -C _git -c user.name=test -c user.email=test@example.org commit -qm test
		git -C _git tag client/go/v0.15.0
		GOPRIVATE="$module" go mod download "$module"
		go run .

		mkdir -p "_proxy/$module"
		mv "_cache/cache/download/$module/@v" "_proxy/$module"
		rm -r _git _cache/cache/vcs "_cache/$module@v0.15.0"
		GOPROXY="file://$PWD/_proxy,$GOPROXY" go run .`)
	if strings.Count(output, "hello <nil>\n") != 2 {
		t.Errorf("the program did not print its greeting twice:\n%s", output)
	}
}
