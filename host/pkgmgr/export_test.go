package pkgmgr

var Overtaken = overtaken
