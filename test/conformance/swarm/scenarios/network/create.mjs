const vx = {
  "com.docker.network.driver.overlay.vxlanid_list": "the VXLAN ID is allocated dynamically",
};
const make = (name, options, note) => [
  { do: `docker network create -d overlay ${options} ${name}`, note },
  { do: `docker network inspect ${name}`, mask: vx, until: /Gateway/ },
];
export default {
  title: "overlay networks: create with each option, and list",
  steps: [
    { do: "docker network ls", sort: true },
    'docker network ls --filter scope=swarm --format "{{.Name}} {{.Driver}}"',
    make("plain", "", "the next free /24: 10.0.1.0/24, gateway 10.0.1.1"),
    make("next", "", "the following /24: 10.0.2.0/24, gateway 10.0.2.1"),
    make("subnet", "--subnet 10.51.0.0/16", "its gateway is 10.51.0.1"),
    make("full", "--subnet 10.52.0.0/16 --gateway 10.52.0.254 --ip-range 10.52.8.0/24"),
    // The docker CLI sends several subnets in a random order.
    make(
      "two",
      "--subnet 10.53.0.0/24 --subnet 10.54.0.0/24 --gateway 10.53.0.9 --gateway 10.54.0.9",
    ).map((step) => (step.until ? { ...step, sort: "Config" } : step)),
    make("aux", "--subnet 10.55.0.0/24 --aux-address router=10.55.0.7", "the gateway is 10.55.0.1"),
    make("open", "--attachable"),
    make("inside", "--internal"),
    make("secret", "--opt encrypted"),
    make(
      "small",
      "--subnet 10.56.0.0/29 --opt com.docker.network.driver.mtu=1400 --label a=1 --label b",
      "the gateway is 10.56.0.1",
    ),
    make("vni", "--opt com.docker.network.driver.overlay.vxlanid_list=5000"),
    { do: "docker network create -d overlay --ipv6 --subnet 2001:db8:1::/64 six", note: "IPv6" },
    { do: "docker network ls", sort: true },
    { do: "docker network ls --no-trunc --filter driver=overlay", sort: true },
    'docker network ls --filter label=a=1 --format "{{.Name}} {{.Labels}}"',
    'docker network ls --filter label=b --format "{{.Name}}"',
    'docker network ls --filter name=plain --format "{{.Name}} {{.Internal}} {{.IPv6}} {{.Scope}}"',
    {
      do: 'docker network ls --filter name=pla --format "{{.Name}}"',
      note: "a partial name match",
    },
    { do: 'docker network ls --filter type=custom --format "{{.Name}}"', sort: true },
    { do: 'docker network ls --filter type=builtin --format "{{.Name}}"', sort: true },
    { do: 'docker network inspect plain -f "{{.Id}}"', save: "id" },
    'docker network ls --filter id=${id} --format "{{.Name}}"',
    { do: 'docker network inspect ${id} --format "{{.Name}} {{.Scope}}"' },
    { do: 'docker network inspect plain next --format "{{.Name}}"' },
    { do: "docker network inspect --verbose plain", pick: "0.Services" },
    {
      do: "docker network inspect ingress",
      mask: vx,
      note: "the routing mesh: 10.0.0.0/24, gateway 10.0.0.1",
    },
    { do: "docker network rm plain next" },
    { do: "docker network ls --filter name=plain -q" },
    make("again", "", "the lowest free subnet may be reused"),
    { do: "docker network rm plain" },
  ],
};
