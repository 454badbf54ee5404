using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;

namespace Kv.Client.Configuration;

/// <summary>Settings from the keys under a prefix: <c>app/Logging/Level</c> is <c>Logging:Level</c> for the prefix <c>app/</c>.</summary>
/// <example><code>
/// builder.Configuration.AddKv("app/", source =>
/// {
///     source.Prefix += $"{builder.Environment.EnvironmentName}/";
///     source.Optional = true;                              // start without a server
///     source.ReloadOnChange = false;
///     source.Client.Endpoints = ["http://10.0.0.1:2379"];
///     source.Logger = LoggerFactory.Create(logging => logging.AddConsole()).CreateLogger&lt;KvClient>();
/// });
/// </code></example>
public sealed class KvConfigurationSource : IConfigurationSource
{
    private (string Prefix, Action<KvConfigurationSource> Configure)? _given;

    /// <summary>Prefix of the keys, which is removed from the names of the settings.</summary>
    public string Prefix { get; set; } = "";

    /// <summary>Lets the program start without these settings when no server answers. They are loaded as soon as one does.</summary>
    public bool Optional { get; set; }

    /// <summary>Follows changes and reports them through <c>IOptionsMonitor</c> and change tokens.</summary>
    public bool ReloadOnChange { get; set; } = true;

    /// <summary>The cluster. Its initial values come from the section <c>Kv:Client</c> of the other settings.</summary>
    public KvClientOptions Client { get; } = new();

    /// <summary>Logs lost connections and settings that cannot be followed. Null by default, because logging is configured later than this.</summary>
    public ILogger<KvClient>? Logger { get; set; }

    /// <inheritdoc/>
    public IConfigurationProvider Build(IConfigurationBuilder builder)
    {
        ArgumentNullException.ThrowIfNull(builder);
        if (_given is not null && builder is IConfiguration settings)
        {
            return new KvConfigurationProvider(this, settings, isEarly: true);
        }

        // A plain builder has no values yet, but by now it has all its sources.
        return new KvConfigurationProvider(this, _given is not null && Client.Endpoints.Count == 0 ? OthersOf(builder) : null, isEarly: false);
    }

    /// <summary>Creates a source whose cluster is configured by the other settings and then by <paramref name="configure"/>.</summary>
    internal static KvConfigurationSource Create(string prefix, IConfiguration? settings, Action<KvConfigurationSource> configure)
    {
        var source = new KvConfigurationSource { Prefix = prefix, _given = (prefix, configure) };
        if (settings is not null)
        {
            source.Client.Read(settings, KvClientOptions.Section, "kv");
        }

        configure(source);
        return source;
    }

    /// <summary>Reads the client's options from the current values of the other settings.</summary>
    internal KvClientOptions ReadClient(IConfiguration? settings) =>
        settings is not null && _given is var (prefix, configure) ? Create(prefix, settings, configure).Client : Client;

    /// <summary>The settings of the builder's other sources, built separately for this source.</summary>
    private static ConfigurationRoot OthersOf(IConfigurationBuilder builder) =>
        new([.. builder.Sources.Where(static source => source is not KvConfigurationSource).Select(source => source.Build(builder))]);
}
