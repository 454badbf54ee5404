namespace Kv.Testing.Processes;

/// <summary>A disposable copy of this machine's system, booted by systemd. The commands that run in it leave no files or listeners behind.</summary>
/// <remarks>
/// Its file system is an in-memory overlay over this machine's, it has its own loopback network, and its first process is systemd. Requires root and
/// namespaces.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class ThrowawayMachine
{
    private const string Boot = """
        mount -t tmpfs tmpfs /mnt
        mkdir /mnt/upper /mnt/work /mnt/root
        mount -t overlay overlay -o lowerdir=/,upperdir=/mnt/upper,workdir=/mnt/work /mnt/root
        mount -t proc proc /mnt/root/proc
        mount -t sysfs sysfs /mnt/root/sys
        mount -t cgroup2 cgroup2 /mnt/root/sys/fs/cgroup
        mount --rbind /dev /mnt/root/dev
        for folder in run tmp; do mount -t tmpfs tmpfs /mnt/root/$folder; done
        rm -f /mnt/root/usr/sbin/policy-rc.d             # which keeps packages from starting services
        mkdir /mnt/root/judge
        mount --bind "$1" /mnt/root/judge
        printf '%s\n' '[Unit]' 'DefaultDependencies=no' '[Service]' 'Type=oneshot' 'Environment=HOME=/root DEBIAN_FRONTEND=noninteractive ETCDCTL_API=3' \
          "ExecStart=/bin/bash -c 'cd /judge && bash -e script > output 2> error; echo \$\$? > code; systemctl exit 0 --force --force'" \
          > /mnt/root/etc/systemd/system/judge.service
        # The host's own units do not start here, and there is no network to wait for.
        for unit in network-online.target; do printf '[Unit]\nDefaultDependencies=no\n' > /mnt/root/etc/systemd/system/$unit; done
        export container=test
        # Not chroot: a process in a chroot may not create the namespaces that units need.
        mkdir /mnt/root/old
        cd /mnt/root
        pivot_root . old
        exec chroot . /bin/sh -c 'umount -l /old; exec /lib/systemd/systemd --system --unit=judge.service --log-target=journal --show-status=no'
        """;

    /// <summary>Returns the reason why this machine cannot provide such a copy; null if it can.</summary>
    public static async Task<string?> ObstacleAsync()
    {
        if (!File.Exists("/lib/systemd/systemd"))
        {
            return "systemd is not installed";
        }

        try
        {
            var seen = await RunAsync("cat /proc/1/comm", new Dictionary<string, string>());
            return seen.Output == "systemd\n" ? null : $"its first process is {seen.Output}";
        }
        catch (InvalidOperationException refused)
        {
            return refused.Message;
        }
    }

    /// <summary>Runs commands in a new machine until one fails, and returns their output. Files that they create are discarded.</summary>
    /// <param name="commands">The commands, for Bash.</param>
    /// <param name="files">Files to copy into the working directory: each name with its source path.</param>
    /// <exception cref="InvalidOperationException">The machine did not start.</exception>
    public static async Task<CommandResult> RunAsync(string commands, IReadOnlyDictionary<string, string> files)
    {
        var folder = Directory.CreateTempSubdirectory("kv-machine-").FullName;
        try
        {
            foreach (var (name, path) in files)
            {
                File.Copy(path, Path.Combine(folder, name));
            }

            await File.WriteAllTextAsync(Path.Combine(folder, "script"), commands);
            var started = await Command.RunAsync(
                "unshare", ["--mount", "--pid", "--net", "--ipc", "--uts", "--cgroup", "--fork", "--kill-child", "bash", "-e", "-c", Boot, "boot", folder],
                limit: TimeSpan.FromMinutes(2));
            return File.Exists(Path.Combine(folder, "code"))
                ? new CommandResult(
                    int.Parse(await ReadAsync("code"), System.Globalization.CultureInfo.InvariantCulture), await ReadAsync("output"), await ReadAsync("error"))
                : throw new InvalidOperationException($"no machine could be started: {started.Error.Trim()}");
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }

        Task<string> ReadAsync(string name) => File.ReadAllTextAsync(Path.Combine(folder, name));
    }
}
