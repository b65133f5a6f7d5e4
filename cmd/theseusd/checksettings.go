package main

import (
	"time"

	"github.com/theseusd/theseus/cluster/datadir"
	"github.com/theseusd/theseus/cmd/theseusd/config"
)

// checkSettings validates the settings and the files they name, before anything is changed.
func (d *daemon) checkSettings() (err error) {
	if d.trusted, err = d.conf.Trust(); err != nil {
		return err
	}
	if err = d.openCertificate(); err != nil {
		return err
	}
	if d.inherited.Again {
		return nil
	}
	err = d.conf.ReadToken()
	if datadir.Known(d.conf.DataDir) {
		return nil // a member that has joined needs no token any more
	}
	if err != nil {
		return err
	}
	if err := d.checkNewName(); err != nil {
		return err
	}
	return checkBootstrap(d.conf)
}

// openCertificate loads the operator's API certificate. An existing member starts even if the certificate has
// expired, and a re-executed daemon starts whatever the error.
func (d *daemon) openCertificate() error {
	d.cert = &apiCertificate{certFiles: certificateFiles(d.conf)}
	err := d.cert.Load(time.Now())
	if err != nil && (d.inherited.Again || onlyOutOfDate(err) && datadir.Known(d.conf.DataDir)) {
		d.log.Error("the API certificate is invalid", "error", err)
		return nil
	}
	return err
}

func certificateFiles(c config.Config) certFiles {
	return certFiles{Cert: c.APICert, Key: c.APIKey, Host: c.Advertise}
}
