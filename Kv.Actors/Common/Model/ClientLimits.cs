namespace Kv.Actors.Model;

/// <summary>The numbers that an operator has set under <c>kv.limits</c>. Where one is null, the <see cref="MemoryAccount"/> decides.</summary>
internal sealed record ClientLimits(int? Connections = null, int? Streams = null, int? Watchers = null, long? ResponseBytes = null)
{
    /// <summary>The limit of the connections to the metrics URLs, which are outside the account.</summary>
    public int MetricsConnections { get; init; } = 32;

    /// <summary>Returns the name of a limit in metrics and log lines.</summary>
    public static string NameOf(ClientResource resource) => resource switch
    {
        ClientResource.Connections => "connections",
        ClientResource.Streams => "streams",
        ClientResource.Watchers => "watchers",
        _ => "zookeeper-watches",
    };

    public int? Of(ClientResource resource) => resource switch
    {
        ClientResource.Connections => Connections,
        ClientResource.Streams => Streams,
        ClientResource.Watchers => Watchers,
        _ => null,
    };

    /// <summary>Names the setting that governs a limit.</summary>
    public string SettingOf(ClientResource resource) => Of(resource) is null ? MemoryAccount.Setting : $"kv.limits.max-{NameOf(resource)}";
}
