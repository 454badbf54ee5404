using Akka.Configuration;

namespace Kv.Client.Testing;

/// <summary>Points an application's persistence plug-ins for KvActors at the test's store, under whatever identifiers it has added them.</summary>
internal static class PluginRedirect
{
    private static readonly string[] _kinds = ["akka.persistence.journal", "akka.persistence.snapshot-store", "akka.persistence.query.journal"];

    /// <summary>The namespaces of the plug-ins for clients and for members. A test node has no member, so it uses the former for both.</summary>
    private static readonly string[] _namespaces = ["Kv.Client.Akka.", "Kv.Actors.Node."];

    /// <summary>Creates the settings that override the application's.</summary>
    /// <param name="joined">The configuration of <c>WithKvCluster</c> alone, which names the client's classes.</param>
    /// <param name="application">The complete configuration.</param>
    /// <param name="url">The node's address of the store.</param>
    public static Config For(Config joined, Config application, string url) => ConfigurationFactory.ParseString(string.Join('\n',
        from kind in _kinds
        from plugin in application.GetConfig(kind).AsEnumerable()
        let path = $"{kind}.\"{plugin.Key}\""
        where plugin.Value.IsObject() && IsForKvActors(application.GetString($"{path}.class") ?? "")
        select $$"""{{path}} { class = "{{joined.GetString($"{kind}.kv.class")}}", endpoints = ["{{url}}"] }"""));

    private static bool IsForKvActors(string type) => _namespaces.Any(name => type.StartsWith(name, StringComparison.Ordinal));
}
