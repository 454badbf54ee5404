using System.Reflection;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;
using Xunit.Sdk;
using Xunit.v3;

namespace Kv.Client.Tests;

/// <summary>Servers that the client has to work with.</summary>
public enum ServerKind
{
    /// <summary>The service of this repository.</summary>
    KvActors,

    /// <summary>The etcd found on the path.</summary>
    Etcd,
}

/// <summary>Runs a theory against each kind of server. Without etcd, its row is skipped, or fails with <c>KV_INTEROP=required</c>.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class EachServerAttribute : DataAttribute
{
    /// <summary>Whether the test runs only with <see cref="TestLength.IncludesSlow"/>.</summary>
    public bool IsSlow { get; set; }

    public override ValueTask<IReadOnlyCollection<ITheoryDataRow>> GetData(MethodInfo testMethod, DisposalTracker disposalTracker)
    {
        var isLeftOut = IsSlow && !TestLength.IncludesSlow;
        return ValueTask.FromResult<IReadOnlyCollection<ITheoryDataRow>>(
        [
            new TheoryDataRow<ServerKind>(ServerKind.KvActors) { Explicit = isLeftOut },
            new TheoryDataRow<ServerKind>(ServerKind.Etcd) { Explicit = isLeftOut, Skip = Prerequisites.SkipReason("etcd") },
        ]);
    }

    public override bool SupportsDiscoveryEnumeration() => true;
}
