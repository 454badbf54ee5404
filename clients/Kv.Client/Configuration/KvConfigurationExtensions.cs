using Kv.Client.Configuration;

namespace Microsoft.Extensions.Configuration;

/// <summary>Adds settings stored in the cluster.</summary>
public static class KvConfigurationExtensions
{
    /// <summary>Adds the settings under a prefix and follows their changes.</summary>
    /// <remarks>
    /// The cluster is the one that section <c>Kv:Client</c> or the connection string <c>kv</c> names, as for <c>AddKvClient</c>. With
    /// the <c>Configuration</c> of an application's builder it is contacted when a setting is first read, so that configuration added after this call,
    /// for example by a test, is taken into account.
    /// </remarks>
    /// <param name="builder">The configuration.</param>
    /// <param name="prefix">Prefix of the keys, such as <c>app/</c>.</param>
    /// <param name="configure">Further settings of the source. It is called again when the settings for the cluster change.</param>
    /// <example><code>
    /// builder.Configuration.AddKv("app/");
    /// // etcdctl put app/Logging/LogLevel/Default Debug
    /// </code></example>
    public static IConfigurationBuilder AddKv(this IConfigurationBuilder builder, string prefix, Action<KvConfigurationSource>? configure = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        return builder.Add(KvConfigurationSource.Create(prefix, builder as IConfiguration, configure ?? (static _ => { })));
    }
}
