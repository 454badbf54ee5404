namespace Kv.Gateway.Config;

/// <summary>Finds a flag or variable that is set but empty, as from an unset shell variable, where that silently turns a protection off.</summary>
/// <remarks>Files are not checked: etcd's sample file and <c>reference.conf</c> list these settings with empty values.</remarks>
internal static class EmptyProtections
{
    /// <summary>The flags that protect something, and those that turn the protected thing on.</summary>
    private static readonly (string[] Protections, string[] Features)[] _groups =
    [
        (["trusted-ca-file", "client-cert-auth", "client-crl-file", "client-cert-allowed-cn", "client-cert-allowed-hostname"], ["cert-file", "auto-tls"]),
        (
            ["peer-trusted-ca-file", "peer-client-cert-auth", "peer-crl-file", "peer-cert-allowed-cn", "peer-cert-allowed-hostname"],
            ["peer-cert-file", "peer-auto-tls"]),
        (["backup-key-file"], ["backup-to", "backup-dir"]),
    ];

    /// <summary>Returns why the start is refused, or null.</summary>
    /// <param name="named">The values from all sources, by the flag's name.</param>
    /// <param name="given">The flags of the command line.</param>
    /// <param name="environment">The variables.</param>
    public static string? Problem(
        IReadOnlyDictionary<string, string> named, IReadOnlyDictionary<EtcdFlag, string> given, IReadOnlyDictionary<string, string> environment)
    {
        var unset = _groups.Where(group => group.Features.Any(IsOn)).SelectMany(static group => group.Protections).Where(name => !IsOn(name));
        var empty = unset.Select(name => EmptySource(EtcdFlags.Find(name)!, given, environment)).FirstOrDefault(static source => source is not null);
        return empty is null ? null : $"{empty} is empty, which would turn its protection off: give it a value, or remove it";

        bool IsOn(string name) => named.GetValueOrDefault(name, "") is not ("" or "false");
    }

    private static string? EmptySource(EtcdFlag flag, IReadOnlyDictionary<EtcdFlag, string> given, IReadOnlyDictionary<string, string> environment)
    {
        if (given.TryGetValue(flag, out var text))
        {
            return text.Length == 0 ? $"--{flag.Name}" : null;
        }

        return environment.GetValueOrDefault(flag.EnvironmentName!) is "" ? flag.EnvironmentName : null;
    }
}
