// Commands that run Debian's RabbitMQ and ZooKeeper on their default ports, with their files in a given folder. They
// listen on all addresses, so they are meant for a network namespace.

import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const ZOOKEEPER_JAR = '/usr/share/java/zookeeper.jar';
const ZOOKEEPER_CONFIG = '/etc/zookeeper/conf/zoo.cfg';
/** The script on the PATH switches to the service's user and folders. */
const RABBITMQ_SERVER = '/usr/lib/rabbitmq/bin/rabbitmq-server';
const JAVA = ['java', '-XX:TieredStopAtLevel=1', '-cp', ZOOKEEPER_JAR];

export const hasZooKeeper = (): boolean => existsSync(ZOOKEEPER_CONFIG);

export function zooKeeperServer(folder: string): string[] {
  const config = join(folder, 'zoo.cfg');
  writeFileSync(config, `${readFileSync(ZOOKEEPER_CONFIG, 'utf8')}\ndataDir=${folder}\nadmin.enableServer=false\n`);
  return [...JAVA, 'org.apache.zookeeper.server.ZooKeeperServerMain', config];
}

export const ZOOKEEPER_CLIENT = [...JAVA, 'org.apache.zookeeper.ZooKeeperMain'];

export function rabbitMqServer(folder: string): string[] {
  const config = join(folder, 'rabbitmq.conf');
  writeFileSync(config, 'loopback_users = none\n');
  const paths = ['MNESIA_BASE', 'LOG_BASE', 'ENABLED_PLUGINS_FILE'].map((name) => `RABBITMQ_${name}=${join(folder, name)}`);
  return ['env', `HOME=${folder}`, 'RABBITMQ_NODENAME=rabbit@localhost', `RABBITMQ_CONFIG_FILE=${config}`, ...paths, RABBITMQ_SERVER];
}
