package launch

import (
	"debug/elf"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"regexp"
	"strings"
)

// loaderComplaint matches what the dynamic loaders of glibc and musl print when they give up.
var loaderComplaint = regexp.MustCompile(
	"version `[^']+' not found|(?i:error (while )?loading shared librar)|Error relocating")

// CheckLibraries returns an error if the program has failed to start because this machine lacks a C
// library that it is linked to. report is what is known of the failure, with the program's stderr.
func (p *Program) CheckLibraries(report string) error {
	loader := p.loader()
	if loader == "" {
		return nil
	}
	missing := "one of them in the right version"
	if _, err := os.Stat(loader); errors.Is(err, fs.ErrNotExist) {
		missing = loader
	} else if !loaderComplaint.MatchString(report) {
		return nil
	}
	return fmt.Errorf("the program was built with cgo, so it needs C libraries, and this machine lacks %s. "+
		"Build a program in pure Go with CGO_ENABLED=0, as raygo run does. "+
		"If it needs cgo, build it on the cluster's oldest Linux, and install its libraries on every machine", missing)
}

// loader returns the path of the program's dynamic loader, or "" if it is not a dynamically linked
// ELF file.
func (p *Program) loader() string {
	if p == nil {
		return ""
	}
	file, err := elf.NewFile(p.file)
	if err != nil {
		return ""
	}
	const maxPath = 4096
	for _, segment := range file.Progs {
		if segment.Type == elf.PT_INTERP {
			path, _ := io.ReadAll(io.LimitReader(segment.Open(), maxPath))
			return strings.TrimRight(string(path), "\x00")
		}
	}
	return ""
}
