// Command payonce serves the payment API and the tools around it.
package main

import (
	"os"

	"github.com/payonce/payonce/internal/cli"
)

func main() { os.Exit(cli.Run()) }
