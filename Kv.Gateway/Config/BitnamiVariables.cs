namespace Kv.Gateway.Config;

/// <summary>Reads the variables that the scripts of Bitnami's etcd image read. Each one that concerns data or security is honoured or refused.</summary>
internal sealed class BitnamiVariables
{
    public const string Password = "ETCD_ROOT_PASSWORD";

    private const string SettingPrefix = "ETCD_CFG_";

    /// <summary>The variables whose value may be in a file, which NAME_FILE names.</summary>
    private static readonly string[] _withFiles =
    [
        Password, "ALLOW_NONE_AUTHENTICATION", "ETCD_START_FROM_SNAPSHOT", "ETCD_INIT_SNAPSHOTS_DIR", "ETCD_INIT_SNAPSHOT_FILENAME", "ETCD_SNAPSHOTS_DIR",
        "ETCD_SNAPSHOT_HISTORY_LIMIT", "ETCD_DISASTER_RECOVERY", "ETCD_ON_K8S", "ETCD_NAME", "ETCD_LOG_LEVEL", "ETCD_LISTEN_CLIENT_URLS",
        "ETCD_ADVERTISE_CLIENT_URLS", "ETCD_LISTEN_PEER_URLS", "ETCD_INITIAL_ADVERTISE_PEER_URLS", "ETCD_INITIAL_CLUSTER", "ETCD_INITIAL_CLUSTER_STATE",
        "ETCD_INITIAL_CLUSTER_TOKEN", "ETCD_AUTO_TLS", "ETCD_PEER_AUTO_TLS", "ETCD_CERT_FILE", "ETCD_KEY_FILE", "ETCD_TRUSTED_CA_FILE",
        "ETCD_CLIENT_CERT_AUTH", "ETCD_DATA_DIR",
    ];

    private static readonly (string Name, bool IsSwitch, string Instead)[] _refused =
    [
        ("ETCD_DISASTER_RECOVERY", true, "a cluster that has lost its majority is never restored automatically; see 'kvactors recover --help'"),
        ("ETCD_ON_K8S", true, "the chart's scripts are not in this image; use the chart of docs/operating/kubernetes.md, or ETCD_MANAGE_MEMBERS"),
        ("ETCD_SNAPSHOTS_DIR", false, "use ETCD_BACKUP_DIR for scheduled backups"),
        ("ETCD_SNAPSHOT_HISTORY_LIMIT", false, "use ETCD_BACKUP_KEEP for scheduled backups"),
    ];

    private readonly Dictionary<string, string> _rest;

    /// <exception cref="FormatException">A variable is refused. The message never has a password.</exception>
    public BitnamiVariables(IReadOnlyDictionary<string, string> environment, Func<string, string> readFile)
    {
        _rest = new Dictionary<string, string>(environment, StringComparer.Ordinal);
        foreach (var name in _withFiles)
        {
            if (Take($"{name}_FILE") is { } path)
            {
                _rest[name] = ReadValue(name, path, readFile);
            }
            else if (environment.ContainsKey($"{name}_FILE"))
            {
                _rest.TryAdd(name, "");                        // an empty path counts like an empty value
            }
        }

        foreach (var (name, isSwitch, instead) in _refused)
        {
            if (isSwitch ? TakeSwitch(name) == true : Take(name) is not null)
            {
                throw new FormatException($"{name} of Bitnami's image is not supported: {instead}");
            }
        }

        UntrimmedRootPassword = _rest.GetValueOrDefault(Password);
        RootPassword = TakePassword(SourceOfPassword(environment));
        ConfigFile = Take("ETCD_CONF_FILE");
        TakeSnapshot();
        TakeSettings();
    }

    /// <summary>The other variables, with the values from files.</summary>
    public IReadOnlyDictionary<string, string> Rest => _rest;

    /// <summary>The flags that these variables set. They also apply beside a YAML file.</summary>
    public Dictionary<EtcdFlag, string> Flags { get; } = [];

    public string? RootPassword { get; }

    /// <summary>The password with the white space around it, but without the line breaks at the end of a file.</summary>
    public string? UntrimmedRootPassword { get; }

    public string? ConfigFile { get; }

    private static string ReadValue(string name, string path, Func<string, string> readFile)
    {
        try
        {
            return readFile(path).TrimEnd('\r', '\n');
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw new FormatException($"{name}_FILE cannot be read: {failure.Message}", failure);
        }
    }

    /// <summary>Maps <c>CLIENT_KEY_FILE</c> and <c>PEER_KEY_FILE</c> to the sections of the YAML file, and any other name to its flag.</summary>
    private static EtcdFlag? FlagOf(string setting)
    {
        var name = setting.ToLowerInvariant().Replace('_', '-');
        var inSection = name.Split('-', 2) is [var side, var key] ? YamlConfigReader.Keys.GetValueOrDefault($"{side}-transport-security.{key}") : null;
        return inSection ?? EtcdFlags.FindEnvironment($"ETCD_{setting}");
    }

    /// <summary>Removes a variable; null if it is unset or empty.</summary>
    private string? Take(string name) => _rest.Remove(name, out var value) && value.Length > 0 ? value : null;

    private bool? TakeSwitch(string name) => Take(name)?.ToLowerInvariant() switch
    {
        null => null,
        "yes" or "true" or "1" => true,
        _ => false,
    };

    /// <param name="source">The variable or the file that the password is from.</param>
    private string? TakePassword(string source)
    {
        var password = _rest.Remove(Password, out var text) ? PasswordText.Read(text, source) : null;
        return TakeSwitch("ALLOW_NONE_AUTHENTICATION") == false && password is null
            ? throw new FormatException($"ALLOW_NONE_AUTHENTICATION is not yes, so {Password} or {Password}_FILE must be set")
            : password;
    }

    /// <summary>Names the variable or the file from which the password is read.</summary>
    private static string SourceOfPassword(IReadOnlyDictionary<string, string> environment) => environment.GetValueOrDefault($"{Password}_FILE") switch
    {
        { Length: > 0 } path => $"{Password}_FILE: {path}",
        not null when !environment.ContainsKey(Password) => $"{Password}_FILE",
        _ => Password,
    };

    private void TakeSnapshot()
    {
        var directory = Take("ETCD_INIT_SNAPSHOTS_DIR") ?? "/init-snapshot";
        var file = Take("ETCD_INIT_SNAPSHOT_FILENAME");
        if (TakeSwitch("ETCD_START_FROM_SNAPSHOT") == true)
        {
            Flags[EtcdFlags.Find("restore-from")!] = file is null
                ? throw new FormatException("ETCD_START_FROM_SNAPSHOT needs ETCD_INIT_SNAPSHOT_FILENAME")
                : $"{directory}/{file}";
        }
    }

    private void TakeSettings()
    {
        foreach (var name in _rest.Keys.Where(static name => name.StartsWith(SettingPrefix, StringComparison.Ordinal)).Order(StringComparer.Ordinal))
        {
            var known = FlagOf(name[SettingPrefix.Length..]);
            if (Take(name) is not { } value)
            {
                if (known?.EnvironmentName is { } plain)
                {
                    _rest.TryAdd(plain, "");                   // it counts like the flag's own variable
                }

                continue;
            }

            var flag = known ?? throw new FormatException($"{name} is not one of etcd's settings");
            Flags[flag] = FlagText.Problem(flag, value) is { } wrong ? throw new FormatException($"invalid value \"{value}\" for {name}: {wrong}") : value;
        }
    }
}
