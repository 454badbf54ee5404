using System.Text;
using Akka.Configuration;
using Akka.Persistence.Hosting;

namespace Kv.Client.Akka;

/// <summary>Options of the snapshot store in a program that is a client of the cluster.</summary>
/// <remarks>The store needs no tables, so <c>AutoInitialize</c> is not needed.</remarks>
/// <example><code>
/// var options = new KvSnapshotOptions
/// {
///     Endpoints = ["http://localhost:2379"], User = "shop", Password = text, Application = "shop", Patience = TimeSpan.FromMinutes(1),
/// };
/// builder.Services.AddAkka("shop", akka => akka.WithKvPersistence(journalOptions: null, options));
/// </code></example>
/// <param name="isDefaultPlugin">Whether actors that name no snapshot store use it.</param>
/// <param name="identifier">See <see cref="Identifier"/>.</param>
public sealed class KvSnapshotOptions(bool isDefaultPlugin = true, string identifier = "kv") : SnapshotOptions(isDefaultPlugin)
{
    /// <summary>The last part of the plug-in's path. Change it to use several snapshot stores in one actor system.</summary>
    public override string Identifier { get; set; } = identifier;

    /// <summary>Separates applications that use the same persistence ids; null for the application of the journal's options.</summary>
    public string? Application { get; set; }

    /// <summary>The time for which a call is retried while the cluster does not answer; null for 30 s.</summary>
    public TimeSpan? Patience { get; set; }

    /// <summary>Client URLs of members. Without any, it uses the client of <c>AddKvClient()</c>, or else <c>http://localhost:2379</c>.</summary>
    public IList<string> Endpoints { get; set; } = [];

    /// <summary>Name of the user, if the cluster has authentication on.</summary>
    public string? User { get; set; }

    /// <summary>The user's password.</summary>
    public string? Password { get; set; }

    /// <inheritdoc/>
    protected override Config InternalDefaultConfig => PluginHocon.Defaults;

    /// <inheritdoc/>
    protected override StringBuilder Build(StringBuilder sb)
    {
        ArgumentNullException.ThrowIfNull(sb);
        var settings = PluginHocon.Common(Application, Patience) + PluginHocon.Connection(Endpoints, User, Password, maxTxnOps: null, maxBatchBytes: null);
        return base.Build(sb.Append(PluginHocon.Class(typeof(KvSnapshotStore).AssemblyQualifiedName!)).Append(settings));
    }
}
