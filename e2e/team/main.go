// Command team is the program of each service in lab.Teams. It stores writes in a directory that all hosts share,
// and reports there each rule that it sees broken. The file release beside it describes its build.
//
//	team serve               answers POST /write, GET /health and GET /version
//	team healthy, version    ask the instance on this host
//	team drain, undrain      make it refuse writes, and take them again
//	team convert, converted  an offline migration to the format of the release, and its check
//	team fill, filled        a backfill that lasts until the file may-end exists, and its check
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"syscall"
	"time"
)

// release has the fields of lab.TeamRelease that the program needs.
type release struct {
	Name, Port, Version, Format, Fault string
}

func main() {
	if err := run(os.Args[1]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(command string) error {
	text, err := os.ReadFile(filepath.Join(filepath.Dir(os.Args[0]), "release"))
	if err != nil {
		return err
	}
	var r release
	if err := json.Unmarshal(text, &r); err != nil {
		return err
	}
	commands := map[string]func() error{
		"serve":     r.serve,
		"healthy":   func() error { return r.ask("/health") },
		"version":   func() error { return r.ask("/version") },
		"drain":     r.drain,
		"undrain":   r.undrain,
		"convert":   r.convert,
		"converted": r.checkFormat,
		"fill":      r.fill,
		"filled":    r.filled,
	}
	return commands[command]()
}

func (r release) data(file string) string { return filepath.Join("/share/data", r.Name, file) }

// drained is the file that marks the instance as drained. It outlasts a reboot, as a balancer's setting would.
func (r release) drained() string { return "/var/lib/" + r.Name + ".drained" }

func addLine(path, line string) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(f, line)
	return errors.Join(err, f.Close())
}

// note adds a line with the host's name to a shared file.
func note(path, text string) error {
	host, err := os.Hostname()
	return errors.Join(err, addLine(path, host+" "+text))
}

// violation reports a broken rule, and returns it as an error.
func (r release) violation(what string) error {
	text := r.Name + " " + r.Version + " " + what
	return errors.Join(errors.New(text), note("/share/violations", text))
}

// lock takes the lock of the data until the process ends. Instances share it, and a conversion needs it alone.
func (r release) lock(how int, otherwise string) error {
	fd, err := syscall.Open(r.data("format"), syscall.O_RDONLY, 0)
	if err != nil {
		return err
	}
	if syscall.Flock(fd, how|syscall.LOCK_NB) != nil {
		return r.violation(otherwise)
	}
	return nil
}

func (r release) checkFormat() error {
	format, err := os.ReadFile(r.data("format"))
	if err == nil && string(format) != r.Format {
		return fmt.Errorf("the data has the format %q", format)
	}
	return err
}

func (r release) serve() error {
	if err := r.lock(syscall.LOCK_SH, "started beside a conversion"); err != nil {
		return err
	}
	if err := r.checkFormat(); err != nil {
		return r.violation("started, but " + err.Error())
	}
	if err := note("/share/events", "start "+r.Name+" "+r.Version); err != nil {
		return err
	}
	if r.Fault == "exits" {
		return errors.New("this build exits at its start")
	}
	http.HandleFunc("GET /version", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, r.Version) })
	http.HandleFunc("GET /health", func(w http.ResponseWriter, _ *http.Request) {
		if r.Fault == "sick" {
			http.Error(w, "this build is never healthy", http.StatusInternalServerError)
		}
	})
	http.HandleFunc("POST /write", r.write)
	return http.ListenAndServe(":"+r.Port, nil)
}

func (r release) write(w http.ResponseWriter, request *http.Request) {
	if _, err := os.Stat(r.drained()); err == nil {
		http.Error(w, "drained", http.StatusServiceUnavailable)
		return
	}
	if err := addLine(r.data("rows"), request.URL.RawQuery); err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
	}
}

func (r release) ask(path string) error {
	answer, err := http.Get("http://127.0.0.1:" + r.Port + path)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		return errors.New(answer.Status)
	}
	_, err = io.Copy(os.Stdout, answer.Body)
	return err
}

func (r release) drain() error {
	if err := note("/share/events", "drain "+r.Name); err != nil {
		return err
	}
	return os.WriteFile(r.drained(), nil, 0o644)
}

func (r release) undrain() error {
	if err := os.RemoveAll(r.drained()); err != nil {
		return err
	}
	return note("/share/events", "undrain "+r.Name)
}

// convert rewrites the rows slowly, so that a write beside it would be lost.
func (r release) convert() error {
	if err := r.lock(syscall.LOCK_EX, "converted the data beside an instance"); err != nil {
		return err
	}
	rows, err := os.ReadFile(r.data("rows"))
	if err != nil {
		return err
	}
	time.Sleep(2 * time.Second)
	if err := os.WriteFile(r.data("rows.new"), rows, 0o644); err != nil {
		return err
	}
	if err := os.Rename(r.data("rows.new"), r.data("rows")); err != nil {
		return err
	}
	return os.WriteFile(r.data("format"), []byte(r.Format), 0o644)
}

func (r release) fill() error {
	if err := os.WriteFile(r.data("filling"), nil, 0o644); err != nil {
		return err
	}
	for {
		if _, err := os.Stat(r.data("may-end")); err == nil {
			return os.WriteFile(r.data("filled"), nil, 0o644)
		}
		time.Sleep(200 * time.Millisecond)
	}
}

func (r release) filled() error {
	_, err := os.Stat(r.data("filled"))
	return err
}
