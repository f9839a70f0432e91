// Measures the traffic of each interface and the TCP and UDP losses in the scout's network namespace. Socket counts
// come from the kernel's totals, because the per-socket tables take seconds to read on a busy server.

import { createSeriesLimiter, type KernelReader, type Meter, type ReportMeterError } from './meter.ts';
import { numberAfter, parseInterfaceStats, protocolCount } from './proc-text.ts';

const INTERFACES_MAX = 8;

export function interfaceMeter(kernel: KernelReader, reportError: ReportMeterError): Meter {
  const isTracked = createSeriesLimiter('interfaces in use', INTERFACES_MAX, reportError);
  return ({ level, count, delta, elapsedMs }) => {
    const busiestFirst = parseInterfaceStats(kernel.read('/proc/net/dev')).sort((a, b) => b.inBytes + b.outBytes - a.inBytes - a.outBytes);
    for (const { name, inBytes, outBytes, drops } of busiestFirst) {
      if (inBytes + outBytes === 0 || !isTracked(name)) continue;
      const tags = { interface: name };
      const bps = (bytes: number): number => Math.round((bytes * 8 * 1000) / elapsedMs);
      level('host_net_in', bps(delta(`in ${name}`, inBytes)), tags);
      level('host_net_out', bps(delta(`out ${name}`, outBytes)), tags);
      count('host_net_drops', delta(`drops ${name}`, drops), tags);
    }
  };
}

export function protocolMeter(kernel: KernelReader): Meter {
  const hasIpv6 = kernel.read('/proc/net/snmp6') !== '';
  return ({ level, count, delta }) => {
    const counters = kernel.read('/proc/net/snmp');
    const counters6 = hasIpv6 ? kernel.read('/proc/net/snmp6') : '';
    // The TCP counters cover IPv4 and IPv6, but the UDP counters are separate. InErrors includes RcvbufErrors.
    const drops6 = numberAfter(counters6, 'Udp6InErrors') + numberAfter(counters6, 'Udp6SndbufErrors') || 0;
    count('host_udp_drops', delta('udp', protocolCount(counters, 'Udp', 'InErrors', 'SndbufErrors') + drops6));
    count('host_tcp_retransmits', delta('retransmits', protocolCount(counters, 'Tcp', 'RetransSegs')));
    count('host_tcp_listen_drops', delta('listen', protocolCount(kernel.read('/proc/net/netstat'), 'TcpExt', 'ListenDrops')));

    const sockets = kernel.read('/proc/net/sockstat') + (hasIpv6 ? kernel.read('/proc/net/sockstat6') : '');
    const inUse = (name: string): number => numberAfter(sockets, `${name}: inuse`) + (numberAfter(sockets, `${name}6: inuse`) || 0);
    level('host_sockets', inUse('TCP'), { socket: 'tcp' });
    level('host_sockets', inUse('UDP'), { socket: 'udp' });
    level('host_sockets', Number(/ tw (\d+)/.exec(sockets)?.[1]), { socket: 'time-wait' });
  };
}
