package runcmd

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"golang.org/x/tools/go/analysis"
	"golang.org/x/tools/go/analysis/checker"
	"golang.org/x/tools/go/packages"

	"github.com/raygo/raygo/cmd/internal/show"
	"github.com/raygo/raygo/sdk/lint"
)

// Vet returns the command raygo vet.
func Vet() *cobra.Command {
	return &cobra.Command{
		Use:   "vet [PACKAGE]...",
		Short: "Find code that prevents tasks from running in parallel",
		Long: `Check the source of programs that use raygo, as 'go vet' does. It reports code that
works but wastes the cluster: Get inside the loop that submits, Get of refs one by
one in submission order, and goroutines that outlive their task. It also reports
the parts of values that cannot be sent: channels, functions and handles.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				args = []string{"."}
			}
			pkgs, err := packages.Load(&packages.Config{Mode: packages.LoadSyntax, Tests: true}, args...)
			if err != nil {
				return fmt.Errorf("load %v: %w", args, err)
			}
			if packages.PrintErrors(pkgs) > 0 {
				return fmt.Errorf("load %v: the packages do not compile", args)
			}
			graph, err := checker.Analyze([]*analysis.Analyzer{lint.Analyzer}, pkgs, nil)
			if err != nil {
				return fmt.Errorf("check %v: %w", args, err)
			}
			found := map[string]bool{} // a package and its test variant say the same
			for act := range graph.All() {
				if act.Err != nil {
					return fmt.Errorf("check %s: %w", act.Package.PkgPath, act.Err)
				}
				for _, d := range act.Diagnostics {
					if line := fmt.Sprintf("%s: %s", act.Package.Fset.Position(d.Pos), d.Message); !found[line] {
						found[line] = true
						fmt.Fprintln(cmd.OutOrStdout(), line)
					}
				}
			}
			if len(found) > 0 {
				return errors.New(show.Many(len(found), "findings"))
			}
			return nil
		},
	}
}
