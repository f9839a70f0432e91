# Eight calls are established at the same time, and the threshold must see all of them on any number of nodes.
name: calls-active
variables:
  service: { description: 'SIP address of the service, as host:port' }
groups:
  phones:
    type: sip
    load: { endpoints: 8, shape: [{ ramp: 100%, over: 2s }, { hold: 8s }] }
    behavior:
      server: sip:${vars.service}
      call: sip:echo@${vars.service}
thresholds:
  sip_calls_active: max>=8
