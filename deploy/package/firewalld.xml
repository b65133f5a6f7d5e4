<?xml version="1.0" encoding="utf-8"?>
<service>
  <short>Theseus</short>
  <description>A member of a Theseus cluster: its API and dashboard on port 8092, and the traffic between members on port 8093.</description>
  <port protocol="tcp" port="8092"/>
  <port protocol="tcp" port="8093"/>
</service>
