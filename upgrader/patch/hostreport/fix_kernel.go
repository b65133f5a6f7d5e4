package hostreport

import (
	"strings"

	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/model"
)

// kernelPart matches the packages other than images that are built from a kernel's source, and so name its CVE ids.
var kernelPart = lazyregexp.New(`^(` +
	`(linux|kernel[\d.]*|proxmox|pve)(-.+)?-(image|headers|modules|tools|libc-dev|source|doc|devel|kbuild|buildinfo|lib-rust)(-.+)?|` +
	`linux-(perf|cpupower|compiler|config|support|bpf-dev|binary)(-.+)?|linux-base-.+|kernel-abi-.+|` +
	`(python3-|lib)?perf|bpftool|rtla|rv|usbip|hyperv-daemons|intel-sdsi|libcpupower.*)$`)

func fromKernelSource(name string) bool { return system.IsKernel(name) || kernelPart.MatchString(name) }

// judgeKernel judges the running kernel, whatever the versions of headers and tools. Ubuntu's images name no ids,
// but have the version of the other packages of their build.
func (f *Fix) judgeKernel(s *Source) (model.HostState, []string) {
	title := "kernel " + s.Boot.Kernel
	state, why := model.HostUnknown, []string{"it runs " + title + ", which is from none of its packages"}
	if version := s.kernelVersion(); version != "" {
		state, why = f.judgeBuild(s, build{version, fromKernelSource}, title)
	}
	if state == model.HostInUse || state == model.HostInstalled {
		return state, why
	}
	for key, version := range s.Installed {
		if b := (build{version, fromKernelSource}); system.IsKernel(bare(key)) && f.presentIn(s, b) && !f.missingFrom(s, b) {
			return model.HostInstalled, []string{"it runs " + title}
		}
	}
	return state, why
}

var (
	debImage = lazyregexp.New(`^(?:linux-image|proxmox-kernel|pve-kernel)(?:-unsigned)?-(.+?)(?:-unsigned|-signed)?$`)
	// rpmRelease matches a release that consists of the package's version, the architecture and perhaps a variant.
	rpmRelease = lazyregexp.New(`^(.+)\.(?:x86_64|aarch64|ppc64le|s390x|riscv64)`)
)

// kernelVersion returns the version of the running kernel's package, or "".
func (s *Source) kernelVersion() string {
	if m := rpmRelease.FindStringSubmatch(s.Boot.Kernel); m != nil {
		return m[1]
	}
	for key, version := range s.Installed {
		if m := debImage.FindStringSubmatch(bare(key)); m != nil && strings.EqualFold(m[1], s.Boot.Kernel) {
			return version
		}
	}
	return ""
}
