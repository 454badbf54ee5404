using System.Globalization;
using System.Text;
using Kv.Actors.Membership;
using Kv.Actors.Settings;

namespace Kv.Gateway.Config;

/// <summary>Validates flag values and combinations, with etcd's error texts where they exist.</summary>
internal static class FlagRules
{
    /// <summary>Size limit of a Unix socket's path in bytes, without its terminator.</summary>
    private static int MaxSocketPathBytes => OperatingSystem.IsMacOS() ? 103 : 107;

    /// <summary>All rules, in the order in which etcd checks them. Each returns null or an error.</summary>
    private static readonly Func<FlagValues, string?>[] _rules =
    [
        CheckChoices,
        static flags => CheckListen(flags, "listen-peer-urls", needsOne: true),
        CheckDiscovery,
        static flags => DiscoveryOptions.Read(flags, out _),
        static flags => CheckListen(flags, "listen-client-urls", needsOne: true),
        static flags => CheckListen(flags, "listen-client-http-urls"),
        static flags => CheckListen(flags, "listen-metrics-urls"),
        static flags => flags.IsTrue("enable-consul") ? CheckListen(flags, "listen-consul-urls", needsOne: true) ?? ConsulOptions.CheckDnsAddress(flags) : null,
        static flags => flags.IsTrue("enable-zookeeper") ? CheckListen(flags, "listen-zookeeper-urls", needsOne: true) : null,
        static flags => CheckAdvertised(flags, "initial-advertise-peer-urls"),
        static flags => CheckAdvertised(flags, "advertise-client-urls"),
        static flags => CheckShared(
            flags,
            [
                "listen-peer-urls", "listen-client-urls", "listen-client-http-urls", "listen-metrics-urls",
                .. flags.IsTrue("enable-consul") ? (string[])["listen-consul-urls"] : [],
                .. flags.IsTrue("enable-zookeeper") ? (string[])["listen-zookeeper-urls"] : [],
            ]),
        CheckOrigins,
        CheckTimes,
        static flags => ReadCluster(flags, out _),
        static flags => ReadRetention(flags, out _, out _),
        static flags => ReadOutputs(flags, out _),
        static flags => ReadRotation(flags, out _),
        static flags => JwtOptions.Problem(flags.Text("auth-token")),
        static flags => ClientTlsOptions.Read(flags, out _),
        static flags => FeatureGates.Problem(flags.Text("feature-gates")),
        CheckLeaseCheckpoints,
        CheckSize,
        CheckV2,
        static flags => TakeoverOptions.Read(flags, out _),
        static flags => TracingOptions.Read(flags, out _),
        static flags => CheckPositive(flags, "max-txn-ops", "max-request-bytes"),
        static flags => CheckNotNegative(
            flags, "compaction-sleep-interval", "warning-apply-duration", "warning-unary-request-duration",
            "grpc-keepalive-interval", "grpc-keepalive-timeout"),
    ];

    /// <summary>Returns the error of the first rule that fails; null when all pass.</summary>
    public static string? Check(FlagValues flags) => _rules.Select(rule => rule(flags)).FirstOrDefault(static problem => problem is not null);

    /// <summary>Checks the choices that etcd validates after parsing.</summary>
    private static string? CheckChoices(FlagValues flags)
    {
        foreach (var name in (string[])["auto-compaction-mode", "logger", "log-format"])
        {
            if (FlagText.Problem(EtcdFlags.Find(name)!, flags.Text(name)) is { } problem)
            {
                return problem.StartsWith("unknown", StringComparison.Ordinal) ? problem : $"invalid value \"{flags.Text(name)}\" for --{name}: {problem}";
            }
        }

        return null;
    }

    private static string? CheckLeaseCheckpoints(FlagValues flags)
    {
        var gates = flags.Text("feature-gates");
        return FeatureGates.IsOpen(gates, "LeaseCheckpoint") || flags.IsTrue("experimental-enable-lease-checkpoint") ? null
            : FeatureGates.IsOpen(gates, "LeaseCheckpointPersist")
                ? "enabling feature gate LeaseCheckpointPersist requires enabling feature gate LeaseCheckpoint"
            : flags.IsTrue("experimental-enable-lease-checkpoint-persist")
                ? "setting experimental-enable-lease-checkpoint-persist requires experimental-enable-lease-checkpoint"
            : null;
    }

    private static string? CheckSize(FlagValues flags) =>
        SizeSetting.TryParse(flags.Text("cluster-size"), out var size) is { } wrong
            ? $"invalid value \"{flags.Text("cluster-size")}\" for --cluster-size: {wrong}"
        : size.IsGiven && !flags.IsTrue("manage-members") ? $"--cluster-size={size} needs --manage-members"
        : null;

    /// <summary>From etcd 3.6 on, the default of <c>--v2-deprecation</c> forbids the v2 API. Here only an explicit value does.</summary>
    private static string? CheckV2(FlagValues flags) =>
        flags.IsTrue("enable-v2") && flags.Given.GetValueOrDefault("v2-deprecation") is { Length: > 0 } phase && phase != "not-yet"
            ? $"--enable-v2 and --v2-deprecation={phase} are mutually exclusive"
            : null;

    private static string? CheckPositive(FlagValues flags, params string[] names) =>
        names.FirstOrDefault(name => flags.Number(name) < 1) is { } wrong ? $"--{wrong} must be >0 (set to {flags.Number(wrong)})" : null;

    private static string? CheckNotNegative(FlagValues flags, params string[] names) =>
        names.FirstOrDefault(name => flags.Duration(name) < TimeSpan.Zero) is { } wrong
            ? $"--{wrong} must not be negative (set to {GoDuration.Format(flags.Duration(wrong))})"
            : null;

    private static string? CheckListen(FlagValues flags, string name, bool needsOne = false)
    {
        var urls = flags.Urls(name);
        if (urls.Count == 0 && needsOne)
        {
            return $"--{name} needs at least one URL";
        }

        foreach (var url in urls)
        {
            if (!url.IsUnix && url.Host != "localhost" && url.Address is null)
            {
                return $"expected IP in URL for binding ({url})";
            }

            if (url.IsUnix && Encoding.UTF8.GetByteCount(url.Host) > MaxSocketPathBytes)
            {
                return $"--{name}: the path of the socket file {url.Host} has more than the {MaxSocketPathBytes} bytes that the system allows";
            }
        }

        return null;
    }

    private static string? CheckDiscovery(FlagValues flags) =>
        ((string[])["discovery", "discovery-endpoints", "discovery-srv"]).Count(name => flags.Text(name).Length > 0)
            + (flags.Given.GetValueOrDefault("initial-cluster") is { Length: > 0 } ? 1 : 0) > 1
            ? "multiple discovery or bootstrap flags are set. Choose one of \"initial-cluster\", \"discovery\", \"discovery-endpoints\" or \"discovery-srv\""
            : null;

    private static string? CheckAdvertised(FlagValues flags, string name)
    {
        var urls = flags.Urls(name);
        if (urls.Count == 0)
        {
            return $"--{name} needs at least one URL";
        }

        var empty = urls.FirstOrDefault(u => u.Host.Length == 0);
        return empty is null ? null : $"unexpected empty host ({empty})";
    }

    /// <summary>Finds two URLs that cannot both be bound. A client port may be listed both with and without TLS.</summary>
    private static string? CheckShared(FlagValues flags, params string[] names)
    {
        var all = names.SelectMany(name => flags.Urls(name).Select(url => (Name: name, Url: url))).ToList();
        for (var i = 1; i < all.Count; i++)
        {
            if (all.Take(i).FirstOrDefault(earlier => earlier.Url.Overlaps(all[i].Url) && !MayShare(earlier, all[i])) is { Url: not null } taken)
            {
                return $"{all[i].Url} in --{all[i].Name} conflicts with {taken.Url} in --{taken.Name}: both use the same address";
            }
        }

        return null;
    }

    private static bool MayShare((string Name, KvUrl Url) one, (string Name, KvUrl Url) other) =>
        one.Name == other.Name && one.Name.StartsWith("listen-client", StringComparison.Ordinal) && one.Url.SharesSocket(other.Url);

    /// <summary>As in etcd, an origin must have a port.</summary>
    private static string? CheckOrigins(FlagValues flags) =>
        flags.List("cors").Where(static origin => origin != "*")
            .Select(static origin => KvUrl.TryParse(origin, out _) is { } problem ? $"invalid value \"{origin}\" for --cors: {problem}" : null)
            .FirstOrDefault(static problem => problem is not null);

    private static string? CheckTimes(FlagValues flags)
    {
        var (heartbeat, election) = (flags.Number("heartbeat-interval"), flags.Number("election-timeout"));
        if (heartbeat <= 0)
        {
            return $"--heartbeat-interval must be >0 (set to {heartbeat}ms)";
        }

        if (election <= 0)
        {
            return $"--election-timeout must be >0 (set to {election}ms)";
        }

        if (5 * heartbeat > election)
        {
            return $"--election-timeout[{election}ms] should be at least as 5 times as --heartbeat-interval[{heartbeat}ms]";
        }

        return election > 50_000 ? $"--election-timeout[{election}ms] is too long, and should be set less than 50000ms" : null;
    }

    /// <summary>
    /// Parses <c>NAME=URL,NAME=URL,…</c>; empty means this member with its advertised URLs. The node checks that the list matches this member at its first
    /// start only; a restart does not use the list. <c>etcdctl member add</c> prints a member that has not started without a name.
    /// </summary>
    public static string? ReadCluster(FlagValues flags, out IReadOnlyList<InitialMember> cluster)
    {
        var text = flags.Text("initial-cluster");
        cluster = [new InitialMember(flags.MemberName, [.. flags.Urls("initial-advertise-peer-urls").Select(static url => url.ToString())])];
        if (text.Length == 0)
        {
            return null;
        }

        var items = new List<string>();
        foreach (var part in FlagText.List(text))
        {
            var equals = part.IndexOf('=', StringComparison.Ordinal);
            if (equals < 0 || equals == part.Length - 1)
            {
                return $"--initial-cluster has \"{part}\" where NAME=URL was expected";
            }

            if (KvUrl.TryParse(part[(equals + 1)..], out var url) is { } problem)
            {
                return problem;
            }

            items.Add($"{part[..equals]}={url}");
        }

        try
        {
            cluster = InitialCluster.Parse(items);
            return null;
        }
        catch (FormatException wrong)
        {
            return wrong.Message;
        }
    }

    /// <summary>Reads how much history auto-compaction keeps: a span of time, or a number of revisions, as the mode says.</summary>
    public static string? ReadRetention(FlagValues flags, out TimeSpan retention, out long revisions)
    {
        (retention, revisions) = (TimeSpan.Zero, 0);
        var text = flags.Text("auto-compaction-retention");
        if (text.Length == 0 || HasAutoRetention(flags))
        {
            return null;
        }

        var isNumber = long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number);
        if (flags.Text("auto-compaction-mode") == "revision")
        {
            revisions = number;
            return isNumber ? null : $"error parsing CompactionRetention: \"{text}\" is not a number of revisions";
        }

        const long maxHours = 24 * 366 * 100;
        if (isNumber && number <= maxHours)
        {
            retention = TimeSpan.FromHours(number);
            return null;
        }

        return !isNumber && GoDuration.TryParse(text, out retention) && retention >= TimeSpan.Zero
            ? null
            : $"error parsing CompactionRetention: \"{text}\" is neither hours nor a duration";
    }

    /// <summary>Whether the retention is <c>auto</c>. A package's default yields to a mode or a retention from any source.</summary>
    public static bool HasAutoRetention(FlagValues flags) => flags.Text("auto-compaction-retention") switch
    {
        "" => flags.Text("auto-compaction-default") == "auto" && !flags.Given.ContainsKey("auto-compaction-mode"),
        var text => text == "auto" && flags.Text("auto-compaction-mode") != "revision",
    };

    /// <summary>Reads the log rotation settings; null when rotation is off.</summary>
    public static string? ReadRotation(FlagValues flags, out LogRotation? rotation)
    {
        rotation = null;
        if (!flags.IsTrue("enable-log-rotation"))
        {
            return null;
        }

        ReadOutputs(flags, out var outputs);
        return outputs.Count(static output => output is not ("stderr" or "stdout")) is var files && (files > 1 || (files == 0 && outputs.Count == 1))
            ? "--log-outputs requires a single file path when --log-rotate-config-json is defined"
            : LogRotation.TryParse(flags.Text("log-rotation-config-json"), out rotation);
    }

    /// <summary>Reads where log lines go: <c>stderr</c>, <c>stdout</c> or paths, each once.</summary>
    public static string? ReadOutputs(FlagValues flags, out IReadOnlyList<string> outputs)
    {
        var texts = flags.List("log-outputs");
        outputs = ["stderr"];
        if (texts.Count == 0)
        {
            return null;
        }

        if (texts.Count > 1 && texts.Contains("default"))
        {
            return "multi logoutput for \"default\" is not supported yet";
        }

        outputs = [.. texts.Select(t => t is "default" or "systemd/journal" ? "stderr" : t).Distinct(StringComparer.Ordinal)];
        return null;
    }
}
