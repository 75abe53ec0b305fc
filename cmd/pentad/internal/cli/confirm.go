package cli

import (
	"bufio"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"pentad.dev/pentad/process"
)

// YesFlag adds the flag that answers the questions of Confirm. Every command that calls Confirm needs it.
func YesFlag(cmd *cobra.Command) { cmd.Flags().Bool("yes", false, "approve without a question") }

// Confirm asks the operator for an approval, and returns an error unless the answer is yes.
func Confirm(cmd *cobra.Command, question string) error {
	if yes, _ := cmd.Flags().GetBool("yes"); yes { // without the flag, it asks
		return nil
	}

	fmt.Fprintf(cmd.OutOrStdout(), "\n%s Type yes to approve: ", question)
	answered := make(chan string, 1)
	go func() { // a read of standard input can't be cancelled, so after Ctrl-C it ends with the process
		answer, _ := bufio.NewReader(cmd.InOrStdin()).ReadString('\n')
		answered <- strings.TrimSpace(answer)
	}()
	select {
	case <-cmd.Context().Done():
	case answer := <-answered:
		if answer == "yes" {
			return nil
		}
	}
	return process.Usagef("not approved: the answer was not yes")
}
