package client

import (
	"context"
	"net/http"

	"github.com/theseusd/theseus/model"
)

const backupSchedulePath = "backups/schedule"

// BackupSchedule returns the backup schedule with its results. Without one the status is 404.
func (c *Client) BackupSchedule(ctx context.Context) (s model.BackupScheduleStatus, err error) {
	_, err = c.Read(ctx, backupSchedulePath, nil, &s)
	return s, err
}

// SetBackupSchedule sets or replaces the backup schedule. Keep must be at least 1.
func (c *Client) SetBackupSchedule(ctx context.Context, schedule model.BackupSchedule) (s model.BackupScheduleStatus, err error) {
	_, err = c.Write(ctx, http.MethodPut, backupSchedulePath, schedule, &s)
	return s, err
}

// RemoveBackupSchedule removes the backup schedule. Its backups stay.
func (c *Client) RemoveBackupSchedule(ctx context.Context) error {
	_, err := c.Write(ctx, http.MethodDelete, backupSchedulePath, nil, nil)
	return err
}
