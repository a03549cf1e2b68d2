package main

import (
	"fmt"
	"os/exec"
	"strings"
)

// run returns the standard output of a command. Its error includes what the command wrote to standard error.
func run(program string, arguments ...string) (string, error) {
	var problem strings.Builder
	command := exec.Command(program, arguments...)
	command.Stderr = &problem
	output, err := command.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w: %s", program, err, problem.String())
	}
	return strings.TrimSpace(string(output)), nil
}
