// Command hcsshim evaluates requests with the policy enforcer that runs in the VM of a confidential container group.
//
// It reads a JSON list of VMs from the standard input, and prints one list of decisions for each VM.
// Build it with the tag `rego`.
package main

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"syscall"

	sp "github.com/Microsoft/hcsshim/pkg/securitypolicy"
	oci "github.com/opencontainers/runtime-spec/specs-go"
)

// sandbox is the ID of the pod. It is part of the source path of each mount.
const sandbox = "pod"

type vm struct {
	Policy   string
	Requests []request
}

type request struct {
	Kind      string
	Container string
	Layers    []string // The lowest layer is first.
	Process   oci.Process
	Mounts    []oci.Mount // The sources are relative to the pod's mount directory.
	Seccomp   *oci.LinuxSeccomp
	Signal    syscall.Signal
}

type decision struct {
	Allowed bool     `json:"allowed"`
	Errors  []string `json:"errors"`
	// The enforcer removes the variables and capabilities that the policy does not list. These remain.
	Env          []string               `json:"env"`
	Capabilities *oci.LinuxCapabilities `json:"capabilities"`
}

func main() {
	var vms []vm
	must(json.NewDecoder(os.Stdin).Decode(&vms))
	results := [][]decision{}
	for _, one := range vms {
		encoded := base64.StdEncoding.EncodeToString([]byte(one.Policy))
		enforcer, err := sp.CreateSecurityPolicyEnforcer("rego", encoded, nil, nil, 0)
		must(err)
		decisions := []decision{}
		for _, r := range one.Requests {
			var d decision
			err := enforce(context.Background(), enforcer, r, &d)
			if d.Allowed = err == nil; !d.Allowed {
				d.Errors = reasons(err)
			}
			decisions = append(decisions, d)
		}
		results = append(results, decisions)
	}
	must(json.NewEncoder(os.Stdout).Encode(results))
}

// enforce calls the enforcer as hcsshim's guest agent does for this kind of request.
func enforce(ctx context.Context, e sp.SecurityPolicyEnforcer, r request, d *decision) error {
	p := r.Process
	user, groups, umask, err := e.GetUserInfo(r.Container, &p)
	must(err)
	switch r.Kind {
	case "create":
		if err := mountImage(ctx, e, r); err != nil {
			return err
		}
		for i := range r.Mounts {
			r.Mounts[i].Source = sp.SandboxMountsDir(sandbox) + r.Mounts[i].Source
		}
		seccomp, err := sp.MeasureSeccompProfile(r.Seccomp)
		must(err)
		d.Env, d.Capabilities, _, err = e.EnforceCreateContainerPolicy(ctx, sandbox, r.Container, p.Args, p.Env, p.Cwd,
			r.Mounts, false, p.NoNewPrivileges, user, groups, umask, p.Capabilities, seccomp)
		return err
	case "exec":
		d.Env, d.Capabilities, _, err = e.EnforceExecInContainerPolicy(ctx, r.Container, p.Args, p.Env, p.Cwd,
			p.NoNewPrivileges, user, groups, umask, p.Capabilities)
		return err
	case "signal":
		// The guest agent treats these two signals to a container's first process as a shutdown.
		if r.Signal == syscall.SIGTERM || r.Signal == syscall.SIGKILL {
			return e.EnforceShutdownContainerPolicy(ctx, r.Container)
		}
		return e.EnforceSignalContainerProcessPolicy(ctx, r.Container, r.Signal, true, p.Args)
	case "execInVM":
		_, _, err = e.EnforceExecExternalProcessPolicy(ctx, p.Args, p.Env, p.Cwd)
		return err
	}
	log.Fatalf("unknown kind of request: %q", r.Kind)
	return nil
}

func mountImage(ctx context.Context, e sp.SecurityPolicyEnforcer, r request) error {
	paths := []string{}
	for i, layer := range r.Layers {
		path := fmt.Sprintf("/run/layers/%s/%d", r.Container, i)
		if err := e.EnforceDeviceMountPolicy(ctx, path, layer); err != nil {
			return err
		}
		paths = append([]string{path}, paths...) // An overlay lists the top layer first.
	}
	return e.EnforceOverlayMountPolicy(ctx, r.Container, paths, "/run/rootfs/"+r.Container)
}

// reasons returns why the policy denied a request. An evaluation error is not a denial, so it stops the program.
func reasons(denial error) []string {
	text, err := sp.ExtractPolicyDecision(denial.Error())
	must(err)
	var parsed struct{ Reason struct{ Errors []string } }
	must(json.Unmarshal([]byte(text), &parsed))
	if len(parsed.Reason.Errors) == 0 {
		log.Fatalf("the request failed without a reason: %s", text)
	}
	return parsed.Reason.Errors
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
