package status

import (
	"fmt"
	"io"
	"strings"
	"time"
)

// writeClusters writes how many servers hear each cluster, and whether it has expired according to any of them.
func writeClusters(out io.Writer, pages []page) {
	clusters := serverPages(pages).Clusters()
	if len(clusters) == 0 {
		return
	}
	fmt.Fprintln(out, "\nCLUSTER\tLIVENESS\tHEARD BY\tLAST HEARD")
	for _, c := range clusters {
		last := "never"
		if c.Newest.Heard {
			last = c.Newest.Age.Round(100*time.Millisecond).String() + " ago"
		}
		fmt.Fprintf(out, "%s\t%s\t%d/%d\t%s\n", c.Name, strings.ToLower(c.Liveness()), c.HeardBy, c.Servers, last)
	}
}
