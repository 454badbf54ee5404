using System.Text;
using Akka.Configuration;
using Akka.Persistence.Hosting;
using Kv.Client.Akka;

namespace Kv.Hosting;

/// <summary>Options of the snapshot store in an actor system that has a member (<c>WithKvNode</c>).</summary>
/// <remarks>The store needs no tables, so <c>AutoInitialize</c> is not needed.</remarks>
/// <example><code>
/// using Akka.Persistence.Hosting;
///
/// var options = new KvNodeSnapshotOptions { Application = "shop", Patience = TimeSpan.FromMinutes(1) };
/// builder.Services.AddAkka("kv", akka => akka.WithKvNode().WithSnapshot(options, plugin => plugin.WithHealthCheck()));
/// </code></example>
/// <param name="isDefaultPlugin">Whether actors that name no snapshot store use it.</param>
/// <param name="identifier">See <see cref="Identifier"/>.</param>
public sealed class KvNodeSnapshotOptions(bool isDefaultPlugin = true, string identifier = "kv") : SnapshotOptions(isDefaultPlugin)
{
    /// <summary>The last part of the plug-in's path. Change it to use several snapshot stores in one actor system.</summary>
    public override string Identifier { get; set; } = identifier;

    /// <summary>Separates applications that use the same persistence ids; null for the application of the journal's options.</summary>
    public string? Application { get; set; }

    /// <summary>The time for which a call is retried while the cluster does not answer; null for 30 s.</summary>
    public TimeSpan? Patience { get; set; }

    /// <inheritdoc/>
    protected override Config InternalDefaultConfig => PluginHocon.Defaults;

    /// <inheritdoc/>
    protected override StringBuilder Build(StringBuilder sb)
    {
        ArgumentNullException.ThrowIfNull(sb);
        var settings = PluginHocon.Common(Application, Patience);
        return base.Build(sb.Append(PluginHocon.Class("Kv.Actors.Node.KvSnapshotStore, Kv.Actors")).Append(settings));
    }
}
