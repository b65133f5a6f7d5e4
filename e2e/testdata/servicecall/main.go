// Command servicecall makes one call of host.Host for the service nginx, as theseusd would, and
// prints the answer.
//
//	servicecall services | probe | upgrade PACKAGE | back | present UNIT PATH | attempt ID
package main

import (
	"context"
	"fmt"
	"os"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/rootcall"
	"github.com/theseusd/theseus/staging"
	"github.com/theseusd/theseus/staging/archivefile"
)

func main() {
	if err := call(context.Background(), rootcall.Open(host.Config{Member: "n1"}), os.Args[1:]); err != nil {
		fmt.Println("error:", err)
	}
}

func call(ctx context.Context, h rootcall.Client, args []string) error {
	all, err := h.Services(ctx)
	if err != nil {
		return err
	}
	switch args[0] {
	case "services":
		fmt.Printf("%+v\n", all)
	case "probe":
		p, err := h.Probe(ctx, "nginx")
		fmt.Printf("%+v\n", p)
		return err
	case "present":
		fmt.Printf("%q\n", h.Present(ctx, host.Place{Unit: args[1], Paths: args[2:]}))
	case "back":
		result, err := h.Switch(ctx, "nginx", all[0].Kept)
		fmt.Printf("%+v\n", result)
		return err
	case "attempt":
		s, err := h.Advance(ctx, "nginx", all[0].Image, host.AttemptOrder{ID: args[1], Migration: "fill", Start: true})
		fmt.Printf("%+v\nfailure: %+v\n", s, s.Failure)
		return err
	case "upgrade":
		return upgrade(ctx, h, args[1])
	}
	return nil
}

func upgrade(ctx context.Context, h host.Host, path string) error {
	facts, err := staging.VerifyFile(ctx, path, archivefile.DefaultLimits(), staging.Trust{AllowUnsigned: true})
	if err != nil {
		return err
	}
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	if err := h.Install(ctx, f, info.Size(), nil); err != nil {
		return err
	}
	result, err := h.Switch(ctx, "nginx", facts.Services[0].Image)
	fmt.Printf("%+v\n", result)
	return err
}
