package upgrade

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/internal/text/shellword"
	"github.com/theseusd/theseus/internal/text/textfile"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/staging"
	"github.com/theseusd/theseus/staging/archivefile"
	"github.com/theseusd/theseus/staging/pack"
)

// PackageCommand returns `theseus package`.
func PackageCommand(a *cli.App) *cobra.Command {
	return cli.Offline(cli.Group("package", "Build, sign and verify packages",
		keygenCommand(a), buildCommand(a), signCommand(a), verifyCommand(a), inspectCommand(a), keysCommand(a), releaseCommand(a)))
}

// keyFlags name a private key's file and its passphrase file.
type keyFlags struct{ file, passphrase string }

func (k *keyFlags) define(f *pflag.FlagSet, what string) {
	f.StringVar(&k.file, "key", "", what)
	f.StringVar(&k.passphrase, "passphrase-file", "", "file with the passphrase of the key")
}

// passphrases returns the possible decodings of the passphrase file. A new key uses the first.
func (k *keyFlags) passphrases() ([]string, error) {
	if k.passphrase == "" {
		return []string{""}, nil
	}
	raw, err := textfile.ReadVerbatim(k.passphrase, textfile.Limit)
	if err != nil {
		return nil, fmt.Errorf("read the passphrase: %w", err)
	}
	return textfile.Readings(raw), nil
}

// load returns the key, or nil if none was named.
func (k *keyFlags) load() (*staging.Key, error) {
	if k.file == "" {
		return nil, nil
	}
	phrases, err := k.passphrases()
	if err != nil {
		return nil, err
	}
	var key staging.Key
	for _, phrase := range phrases {
		if key, err = staging.LoadKey(k.file, phrase); model.KindOf(err) != model.Refused {
			break
		}
	}
	if model.KindOf(err) == model.Refused && k.passphrase != "" && phrases[0] == "" {
		return nil, fmt.Errorf("read the passphrase: %s is empty, and %s has a passphrase", k.passphrase, k.file)
	}
	return &key, err
}

func keygenCommand(a *cli.App) *cobra.Command {
	var key keyFlags
	c := cli.Leaf("keygen --key FILE", "Generate a signing key: FILE, and FILE.pub for --trusted-key", 0, 0, func(c *cobra.Command, _ []string) error {
		if key.file == "" {
			return cli.Usage(c, errors.New("--key FILE is missing"))
		}
		phrases, err := key.passphrases()
		if err != nil {
			return err
		}
		if key.passphrase != "" && phrases[0] == "" {
			return fmt.Errorf("read the passphrase: %s is empty", key.passphrase)
		}
		err = staging.Keygen(key.file, phrases[0])
		return a.Tell(err, "wrote %s (keep it secret) and %s.pub (give it to theseusd --trusted-key)", key.file, key.file)
	})
	key.define(c.Flags(), "file to write the private key to")
	return c
}

func buildCommand(a *cli.App) *cobra.Command {
	var key keyFlags
	var version, out, manifest, notes, format, debs, hosts, sources, installers string
	var bins, migrations []string
	var compress bool
	c := cli.Leaf("build {SERVICE.yaml | recipe:NAME | --for HOSTS.json | --debs DIR | --version X --bin OS/ARCH=DIR} -o FILE", "Build a package of a service, of debs, or of Theseus", 0, 1, func(c *cobra.Command, args []string) (err error) {
		var r staging.Recipe
		if c.Flags().Changed("for") || c.Flags().Changed("sources") {
			if hosts == "" || len(args)+len(bins)+len(migrations) > 0 || manifest+version+debs != "" {
				err = cli.Usage(c, errors.New("expected --for HOSTS.json without SERVICE.yaml, --debs, --version, --bin, --migrations and --manifest"))
			}
		} else if c.Flags().Changed("debs") {
			if debs == "" || len(args)+len(bins)+len(migrations) > 0 || manifest+version != "" {
				err = cli.Usage(c, errors.New("expected --debs DIR without SERVICE.yaml, --version, --bin, --migrations and --manifest"))
			}
		} else if len(args) == 0 {
			r, err = buildRecipe(c, version, bins, migrations, manifest)
		} else if len(bins)+len(migrations) > 0 || manifest != "" {
			err = cli.Usage(c, errors.New("a package holds either services or Theseus: give SERVICE.yaml without --bin, --migrations and --manifest"))
		}
		if err != nil {
			return err
		}
		if c.Flags().Changed("installers") && (installers == "" || len(bins) == 0) {
			return cli.Usage(c, errors.New("--installers DIR is for a package of Theseus: give it a directory, and add --bin"))
		}
		if compress && len(bins) == 0 {
			return cli.Usage(c, errors.New("--compress is for a package of Theseus: add --bin, or use --format tar.gz"))
		}
		r.Installers = installers
		r.Compress = compress
		if out == "" {
			return cli.Usage(c, errors.New("-o FILE is missing"))
		}
		if notes != "" {
			if r.Notes, err = textfile.ReadFile(notes, textfile.Limit); err != nil {
				return fmt.Errorf("read the notes for operators: %w", err)
			}
		}
		if r.Format, err = formatFor(c, format, out); err != nil {
			return err
		}
		if r.Key, err = key.load(); err != nil {
			return err
		}
		if hosts != "" {
			err = buildForHosts(c.Context(), a, out, hosts, sources, pack.Options{Key: r.Key, Notes: r.Notes, Format: r.Format})
		} else if debs != "" {
			err = pack.BuildDebs(c.Context(), out, debs, pack.Options{Key: r.Key, Notes: r.Notes, Format: r.Format})
		} else if len(args) == 0 {
			err = staging.BuildFile(out, r)
		} else {
			err = buildService(c.Context(), out, args[0], pack.Options{Key: r.Key, Version: version, Notes: r.Notes, Format: r.Format,
				Warn: func(text string) { fmt.Fprintln(a.Stderr, "warning:", text) }})
		}
		if err != nil {
			return err
		}
		if r.Key == nil {
			return a.Tell(nil, "built %s; it is not signed, and members refuse it unless they run "+
				"with --allow-unsigned: sign it with theseus package sign %s --key KEY", out, shellword.Quote(out))
		}
		return a.Tell(nil, "built %s, signed with key %s", out, r.Key.ID())
	})
	key.define(c.Flags(), "file with the private key to sign with; without one the package is not signed")
	c.Flags().StringVar(&version, "version", "", "version of the binaries; for a service it overrides the version in SERVICE.yaml")
	c.Flags().StringArrayVar(&bins, "bin", nil, "directory with theseusd and theseus for a platform, as linux/amd64=DIR (repeatable)")
	c.Flags().StringArrayVar(&migrations, "migrations", nil, "directory with a platform's programs for the migrations in the manifest, as linux/amd64=DIR (repeatable)")
	c.Flags().StringVar(&installers, "installers", "", "directory with the deb and rpm of these binaries, for the hosts' root helpers")
	c.Flags().BoolVar(&compress, "compress", false, "deflate the binaries in a zip of Theseus")
	c.Flags().StringVar(&hosts, "for", "", "file with the output of theseus host list -o json; apt fetches the updates of those hosts")
	c.Flags().StringVar(&sources, "sources", "", "with --for, a .list or .sources file of apt (default: this machine's sources)")
	c.Flags().StringVar(&debs, "debs", "", "directory with .deb files, for theseus host patch FILE")
	c.Flags().StringVar(&manifest, "manifest", "", "file with additional manifest fields")
	c.Flags().StringVar(&notes, "notes", "", "plain-text file with notes that operators see before the upgrade")
	c.Flags().StringVar(&format, "format", "", "zip or tar.gz (default: tar.gz if FILE ends in .tar.gz or .tgz, else zip)")
	c.Flags().StringVarP(&out, "output", "o", "", "file to write")
	return c
}

// buildService builds a service's package from a manifest file. If manifest is recipe:NAME, it uses that
// recipe unchanged.
func buildService(ctx context.Context, out, manifest string, o pack.Options) (err error) {
	if name, is := strings.CutPrefix(manifest, "recipe:"); is {
		if o.Text, err = recipe.Text(name); err != nil {
			return err
		}
	}
	return pack.BuildFile(ctx, out, manifest, o)
}

// formatFor returns the requested format, or else the one implied by out.
func formatFor(c *cobra.Command, asked, out string) (archivefile.Format, error) {
	if asked == "" {
		return archivefile.FormatFor(out), nil
	}
	f, err := archivefile.ParseFormat(asked)
	if err != nil {
		return "", cli.Usage(c, fmt.Errorf("--format: %w", err))
	}
	return f, nil
}

// buildRecipe builds a staging.Recipe from the flags of build.
func buildRecipe(c *cobra.Command, version string, bins, migrations []string, manifest string) (r staging.Recipe, err error) {
	r.Version = version
	if len(bins) == 0 {
		return r, cli.Usage(c, errors.New("--bin OS/ARCH=DIR is missing"))
	}
	if r.Bins, err = directories(c, "--bin", bins); err != nil {
		return r, err
	}
	if r.Migrations, err = directories(c, "--migrations", migrations); err != nil {
		return r, err
	}
	if manifest == "" {
		if version == "" {
			return r, cli.Usage(c, errors.New("--version X is missing"))
		}
		return r, nil
	}
	r.Extra, err = textfile.ReadFile(manifest, textfile.Limit)
	return r, err
}

// directories returns the directories that a flag names, by platform.
func directories(c *cobra.Command, flag string, given []string) (map[string]string, error) {
	dirs := map[string]string{}
	for _, one := range given {
		platform, dir, split := strings.Cut(one, "=")
		if _, twice := dirs[platform]; !split || dir == "" || twice {
			return nil, cli.Usage(c, fmt.Errorf("%s %q: expected OS/ARCH=DIR, each platform once", flag, one))
		}
		dirs[platform] = dir
	}
	return dirs, nil
}

func signCommand(a *cli.App) *cobra.Command {
	var key keyFlags
	var add bool
	c := cli.Leaf("sign FILE --key KEY", "Sign a package, replacing its signature", 1, 1, func(c *cobra.Command, args []string) error {
		k, err := key.load()
		if err != nil {
			return err
		}
		if k == nil {
			return cli.Usage(c, errors.New("--key KEY is missing"))
		}
		if err := staging.SignFile(c.Context(), args[0], archivefile.DefaultLimits(), *k, add); err != nil {
			return err
		}
		_, err = verifyFile(a, c, args[0], staging.Trust{AllowUnsigned: true})
		return a.Tell(err, "signed %s with key %s", args[0], k.ID())
	})
	key.define(c.Flags(), "file with the private key")
	c.Flags().BoolVar(&add, "add", false, "keep the signatures of other keys, if several are required")
	return c
}

func verifyCommand(a *cli.App) *cobra.Command {
	var keys []string
	var needs int
	var unsigned bool
	c := cli.Leaf("verify FILE --trusted-key KEY", "Verify a package as a member would", 1, 1, func(c *cobra.Command, args []string) error {
		if len(keys) == 0 && !unsigned {
			return cli.Usage(c, errors.New("no trusted key: give --trusted-key KEY, or --allow-unsigned"))
		}
		trust, err := loadTrust(a, keys, unsigned)
		if err != nil {
			return err
		}
		trust.Needs = needs
		return verifyAndShow(a, c, args[0], trust, table.Yes)
	})
	c.Flags().IntVar(&needs, "signatures", 1, "how many of the trusted keys must have signed")
	c.Flags().StringArrayVar(&keys, "trusted-key", nil, "trusted public key, or a file of keys (repeatable)")
	c.Flags().BoolVar(&unsigned, "allow-unsigned", false, "accept packages without a trusted signature")
	return c
}

func inspectCommand(a *cli.App) *cobra.Command {
	return cli.Leaf("inspect FILE", "Show the contents of a package, without verifying its signature", 1, 1, func(c *cobra.Command, args []string) error {
		return verifyAndShow(a, c, args[0], staging.Trust{AllowUnsigned: true}, func(bool) string { return "not checked: use theseus package verify" })
	})
}

// verifyAndShow verifies file and prints its contents. trusted supplies the text of the "trusted" row.
func verifyAndShow(a *cli.App, c *cobra.Command, file string, trust staging.Trust, trusted func(bool) string) error {
	if _, err := a.Format(c); err != nil {
		return err
	}
	facts, err := verifyFile(a, c, file, trust)
	if err != nil {
		return err
	}
	raw, err := json.Marshal(contents{
		facts.Version, platformsOf(facts), facts.Images, facts.CLIs, facts.Signer, facts.Trusted, facts.Notes, facts.Rules, facts.Migrations,
		facts.Service, facts.Services, facts.Debs})
	if err != nil {
		return err
	}
	return a.Show(c, raw, func(w io.Writer, raw json.RawMessage) error { return contentsTable(w, raw, trusted) })
}

// platformsOf returns the platforms of a package's programs and trees, sorted.
func platformsOf(facts staging.Facts) []string {
	platforms := slices.AppendSeq([]string{}, maps.Keys(facts.Images))
	for _, s := range facts.Services {
		if s.Platform != "" {
			platforms = append(platforms, s.Platform)
		}
	}
	slices.Sort(platforms)
	return slices.Compact(platforms)
}

// verifyFile verifies a package, and accepts programs without a version stamp with a warning.
func verifyFile(a *cli.App, c *cobra.Command, file string, trust staging.Trust) (staging.Facts, error) {
	trust.AllowUnstamped = true
	facts, err := staging.VerifyFile(c.Context(), file, archivefile.DefaultLimits(), trust)
	if len(facts.Unstamped) > 0 {
		warnUnstamped(a, file)
	}
	return facts, err
}

// warnUnstamped warns of a package whose programs have no version stamp.
func warnUnstamped(a *cli.App, name string) {
	fmt.Fprintf(a.Stderr, "warning: %s has programs without a version stamp, like those of protocol level 3: "+
		"their version cannot be checked, and members of later releases refuse to stage the package\n", table.Printable(name))
}

// contents is the output that describes a package.
type contents struct {
	Version   string            `json:"version"`
	Platforms []string          `json:"platforms"`
	Images    map[string]string `json:"images"`
	CLIs      map[string]string `json:"clis"`
	Signer    string            `json:"signer"`
	Trusted   bool              `json:"trusted"`
	Notes     string            `json:"notes,omitempty"`
	Rules     *model.Rules      `json:"rules,omitempty"`

	Migrations []model.Migration `json:"migrations,omitempty"`

	Service  string               `json:"service,omitempty"`
	Services []model.ServiceBuild `json:"services,omitempty"`
	Debs     []string             `json:"debs,omitempty"`
}

func contentsTable(w io.Writer, raw json.RawMessage, trusted func(bool) string) error {
	held, err := table.Decode[contents](raw)
	if err != nil {
		return err
	}
	table.Optional(w, "name", held.Service)
	table.Optional(w, "version", held.Version)
	table.Row(w, "signed by", cmp.Or(held.Signer, "nobody"))
	table.Row(w, "trusted", trusted(held.Trusted))
	for _, platform := range slices.Sorted(maps.Keys(held.Images)) {
		table.Row(w, platform, "theseusd "+held.Images[platform])
		if cli, there := held.CLIs[platform]; there {
			table.Row(w, platform, "theseus  "+cli)
		}
	}
	if held.Rules != nil {
		rulesTable(w, *held.Rules)
	}
	for _, m := range held.Migrations {
		migrationRows(w, m)
	}
	for _, s := range held.Services {
		serviceRows(w, s)
	}
	table.Text(w, "debs", strings.Join(held.Debs, "\n"))
	table.Text(w, "notes", held.Notes)
	return nil
}

// serviceRows show a service's tree and the rules for its upgrade.
func serviceRows(w io.Writer, s model.ServiceBuild) {
	table.Row(w, "service "+s.Name, model.VersionLabel(s.Version, s.DebVersion)+" "+s.Image)
	table.Row(w, "  platform", cmp.Or(s.Platform, "any"))
	table.Row(w, "  from", cmp.Or(s.From, "the same x.y line"))
	table.Row(w, "  rollback", cmp.Or(string(s.Rollback), "always within one x.y line, else until-last"))
	table.Row(w, "  timeout", s.Timeout.String())
	table.Optional(w, "  max-unavailable", s.MaxUnavailable)
	table.Optional(w, "  commands", strings.Join(s.Commands, ", "))
}

// migrationRows show when a migration runs, within what limits, and its programs.
func migrationRows(w io.Writer, m model.Migration) {
	about := "phase " + string(m.Phase)
	if m.Memory > 0 {
		about += ", memory " + staging.FormatSize(m.Memory)
	}
	if m.Deadline > 0 {
		about += ", deadline " + manifest.FormatAge(m.Deadline)
	}
	if m.Stall > 0 {
		about += ", stall " + manifest.FormatAge(m.Stall)
	}
	if m.Undo {
		about += ", can be undone"
	}
	table.Row(w, "migration "+m.Name, about)
	for _, platform := range slices.Sorted(maps.Keys(m.Images)) {
		table.Row(w, platform, m.Name+" "+m.Images[platform])
	}
}

// rulesTable renders a package's upgrade rules.
func rulesTable(w io.Writer, r model.Rules) {
	table.Optional(w, "reachable from", r.Lowest)
	table.Optional(w, "skips from", strings.Join(r.Skips, ", "))
	table.Optional(w, "requires memory", staging.FormatSize(r.Memory))
	table.Optional(w, "requires disk", staging.FormatSize(r.Disk))
	table.Optional(w, "requires backup", manifest.FormatAge(r.Backup))
	for _, name := range slices.Sorted(maps.Keys(r.Companions)) {
		table.Row(w, "requires "+name, r.Companions[name])
	}
	for _, name := range slices.Sorted(maps.Keys(r.Settings)) {
		table.Row(w, "requires setting", name+" = "+r.Settings[name])
	}
	for _, name := range slices.Sorted(maps.Keys(r.Migrations)) {
		table.Row(w, "requires migration", name+" of "+r.Migrations[name])
	}
}
