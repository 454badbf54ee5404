using System.Globalization;
using System.Text.RegularExpressions;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop;

/// <summary>Runs the commands of each installation method in docs/operating/install.md, with packages made from the existing build.</summary>
[SystemTier(Suite.Packages)]
public sealed partial class InstallTests : IDisposable
{
    private const string Version = "0.5.0", Next = "0.6.0";
    private readonly string _folder = Directory.CreateTempSubdirectory("kv-install-").FullName;

    private static string Packaging => Path.Combine(KvServer.Repository(), "build", "packaging");

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [InteropFact("dpkg-deb", "apt-get", "unshare", "python3", "/usr/bin/etcdctl")]
    public async Task The_debian_package_serves_at_once_and_keeps_data_through_update_and_removal()
    {
        Prerequisites.Require("throwaway-machine");
        var program = await ProgramAsync();
        var files = new Dictionary<string, string>();
        foreach (var version in (string[])[Version, Next])
        {
            var made = (await Command.RunAsync(
                Path.Combine(Packaging, "deb"), [program, version, Architecture, _folder],
                variables: new Dictionary<string, string>
                {
                    ["KV_COMPRESSION"] = "none",
                    ["DEBFULLNAME"] = "KvActors",
                    ["DEBEMAIL"] = "packages@kvactors.example",
                })).Succeeded().Trim();
            files.Add(Path.GetFileName(made), made);
        }

        var manual = Manual.Commands("operating/install.md", "Debian and Ubuntu")
            .Select(static block => block.Replace("amd64", Architecture, StringComparison.Ordinal)).ToList();
        var run = await ThrowawayMachine.RunAsync($$"""
            sudo() { "$@"; }
            apt() { apt-get -qq -y "$@" >&2; }
            process() { systemctl show kvactors.service --property MainPID --value; }
            dpkg --purge kvactors > /dev/null 2>&1 || true         # if this machine has it
            rm -f /var/lib/man-db/auto-update                      # the index of manual pages takes a second each time
            {{manual[0]}}
            before=$(process)
            {{manual[1].Split('\n')[0]}}
            test "$before" = "$(process)"
            etcdctl put after-the-package but-before-the-restart
            install -d -o kvactors /srv/other-disk
            printf 'ETCD_BACKUP_DIR=/var/backups/kvactors\nETCD_AUDIT_LOG_PATH=/srv/other-disk/audit.log\n' > /etc/default/kvactors
            {{manual[1].Split('\n')[1]}}
            timeout 60 bash -c 'until ls /var/backups/kvactors/*.db; do sleep 0.1; done' > /dev/null 2>&1
            test -e /srv/other-disk/audit.log
            rm /etc/default/kvactors
            test "$before" != "$(process)"
            etcdctl get "" --prefix
            {{manual[2].Split('\n')[0]}}
            ls /var/lib/kvactors
            {{manual[2].Split('\n')[1]}}
            test ! -e /var/lib/kvactors
            test ! -e /etc/kvactors
            ls /var/backups/kvactors/*.db > /dev/null
            echo '9 9.8.7' > release
            install -D -m 644 release /var/lib/kvactors/member/kvactors-release
            {{manual[0].Split('\n')[0]}}
            journalctl --unit kvactors | grep -o 'need kvactors 9.8.7 or later' | head -1
            touch /etc/kvactors/backup.key /etc/kvactors/server.key
            {{manual[2].Split('\n')[1]}}
            test "$(ls /etc/kvactors)" = backup.key
            """, files);
        Assert.Equal("OK\nOK\nafter-the-package\nbut-before-the-restart\ngreeting\nhello\nmember\nneed kvactors 9.8.7 or later\n", run.Succeeded());
        Assert.Contains("kvactors: version 0.5.0 keeps running until you run: systemctl restart kvactors", run.Error, StringComparison.Ordinal);
    }

    [InteropFact("lintian", "systemd-analyze", "dpkg-deb", "python3")]
    public async Task The_debian_package_passes_debian_s_own_checks()
    {
        var made = (await Command.RunAsync(
            Path.Combine(Packaging, "deb"), [await ProgramAsync(), Version, Architecture, _folder],
            variables: new Dictionary<string, string>
            {
                ["KV_COMPRESSION"] = "gzip",
                ["DEBFULLNAME"] = "KvActors",
                ["DEBEMAIL"] = "packages@kvactors.example",
            })).Succeeded().Trim();
        var lintian = await Command.RunAsync("lintian", ["--fail-on", "error,warning", "--allow-root", made]);
        Assert.True(lintian.ExitCode == 0, lintian.Output + lintian.Error);
        var security = (await Command.RunAsync(
            "systemd-analyze", ["security", "--offline=true", "--no-pager", Path.Combine(Packaging, "debian", "kvactors.service")])).Succeeded();
        Assert.InRange(double.Parse(Exposure.Match(security).Value, CultureInfo.InvariantCulture), 0, 2.0);
    }

    [InteropFact("umoci", "skopeo", "dpkg-deb", "apt-get", "python3")]
    public async Task The_image_replaces_etcd_s_image_without_root_and_with_a_read_only_root()
    {
        Prerequisites.Require("pods");
        var archive = (await Command.RunAsync(
            Path.Combine(Packaging, "image"), [await ProgramAsync(), Version, Architecture, _folder],
            variables: new Dictionary<string, string>
            {
                ["KV_COMPRESSION"] = "none",
                ["KV_PACKAGES"] = Path.Combine(KvServer.Repository(), "artifacts", "debian"),
            },
            limit: TimeSpan.FromMinutes(5))).Succeeded().Trim();
        var dotnet = Path.GetFullPath(Path.Combine(typeof(object).Assembly.Location, "../../../.."));
        var (client, peer) = (FreePorts.Next(), FreePorts.Next());
        // Unpack the image as a container engine does. This build is not self-contained like a release, so it needs the shared runtime.
        var run = await Command.RunAsync("bash", ["-e", "-o", "pipefail", "-c", $$"""
            cd '{{_folder}}'
            skopeo --insecure-policy copy -q docker-archive:{{archive}} oci:layout:image
            umoci unpack --rootless --image layout:image bundle >&2
            python3 - <<'CONFIG' >&2
            import json
            config = json.load(open('bundle/config.json'))['process']
            assert config['user']['uid'] == 65532, config['user']
            assert config['args'] == ['/usr/local/bin/kvactors'], config['args']
            CONFIG
            mkdir -p data bundle/rootfs/dotnet
            mkdir -m 555 foreign
            in_image() { bwrap --die-with-parent --cap-drop ALL --unshare-user --uid 65532 --gid 65532 --ro-bind bundle/rootfs / \
              --ro-bind {{dotnet}} /dotnet $volume --proc /proc --dev /dev \
              --clearenv --setenv PATH /usr/local/bin:/usr/bin:/bin --setenv KV_HOCON /etc/kvactors/kvactors.conf \
              --setenv DOTNET_EnableDiagnostics 0 --setenv DOTNET_ROOT /dotnet \
              --setenv ETCDCTL_ENDPOINTS 127.0.0.1:{{client}} --setenv ETCDCTL_API 3 "$@"; }
            urls='--listen-client-urls http://0.0.0.0:{{client}} --advertise-client-urls http://127.0.0.1:{{client}}'
            urls+=' --listen-peer-urls http://127.0.0.1:{{peer}}'
            # Without a volume, and with one of somebody else's.
            volume= in_image kvactors $urls > log 2>&1 || grep -o 'mount a volume there' log
            volume='--bind foreign /data' in_image kvactors $urls > log 2>&1 || grep -o 'run chown -R 65532 /data' log
            volume='--bind data /data'
            in_image /usr/local/bin/etcd --name one $urls \
              --initial-advertise-peer-urls http://127.0.0.1:{{peer}} --initial-cluster one=http://127.0.0.1:{{peer}} > log 2>&1 &
            for i in $(seq 100); do in_image etcdctl endpoint health > /dev/null 2>&1 && break; sleep 0.1; done
            in_image sh -c 'etcdctl endpoint health 2>&1 | cut -d" " -f2-3; etcdctl endpoint status | cut -d, -f3; etcdctl put greeting hello; id -u'
            kill $!
            ls data
            """]);
        Assert.True(
            run.ExitCode == 0,
            $"{run.Output}\n{run.Error}\n{(File.Exists(Path.Combine(_folder, "log")) ? File.ReadAllText(Path.Combine(_folder, "log")) : "")}");
        Assert.Equal("mount a volume there\nrun chown -R 65532 /data\nis healthy:\n 3.7.5\nOK\n65532\nmember\n", run.Output);
    }

    [InteropFact("sed")]
    public async Task The_manual_of_a_release_has_its_version_in_install_commands_and_no_links_to_sources()
    {
        (await Command.RunAsync(Path.Combine(Packaging, "manual"), ["9.8.7-rc.1", _folder])).Succeeded();
        var docs = Path.Combine(_folder, "docs");

        var install = await File.ReadAllTextAsync(Path.Combine(docs, "operating", "install.md"));
        Assert.Contains("sudo apt install ./kvactors_9.8.7~rc.1_amd64.deb", install, StringComparison.Ordinal);
        Assert.Contains("docker load -i kvactors-9.8.7-rc.1-image-amd64.tar.gz", install, StringComparison.Ordinal);
        Assert.DoesNotContain(Version, install, StringComparison.Ordinal);

        // This page states facts about particular releases.
        Assert.DoesNotContain("9.8.7", await File.ReadAllTextAsync(Path.Combine(docs, "reference", "compatibility.md")), StringComparison.Ordinal);

        Assert.Contains("](../../alerts.yaml)", await File.ReadAllTextAsync(Path.Combine(docs, "operating", "monitoring.md")), StringComparison.Ordinal);
        Assert.All(
            Directory.EnumerateFiles(docs, "*.md", SearchOption.AllDirectories),
            static page => Assert.DoesNotMatch(@"\]\((\.\./)+(Kv\.|clients/|tests/|build/)", File.ReadAllText(page)));
    }

    private static string Architecture =>
        System.Runtime.InteropServices.RuntimeInformation.ProcessArchitecture == System.Runtime.InteropServices.Architecture.Arm64 ? "arm64" : "amd64";

    /// <summary>Uses the build output instead of a published program, and adds the licence notices.</summary>
    private async Task<string> ProgramAsync()
    {
        var program = Path.Combine(_folder, "program");
        (await Command.RunAsync("cp", ["-r", Path.GetDirectoryName(KvServer.Assembly())!, program])).Succeeded();
        await File.WriteAllTextAsync(
            Path.Combine(program, "THIRD-PARTY-NOTICES.txt"), (await Command.RunAsync(Path.Combine(Packaging, "notices"), [])).Succeeded());
        return program;
    }

    [GeneratedRegex(@"(?<=Overall exposure level for \S+: )[\d.]+")]
    private static partial Regex Exposure { get; }
}
