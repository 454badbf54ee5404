using System.Reflection;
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

/// <summary>Runs a theory against each kind of server. The row for etcd checks for that program when it starts a server.</summary>
[AttributeUsage(AttributeTargets.Method)]
internal sealed class EachServerAttribute : DataAttribute
{
    public override ValueTask<IReadOnlyCollection<ITheoryDataRow>> GetData(MethodInfo testMethod, DisposalTracker disposalTracker) =>
        ValueTask.FromResult<IReadOnlyCollection<ITheoryDataRow>>([.. Enum.GetValues<ServerKind>().Select(static kind => new TheoryDataRow<ServerKind>(kind))]);

    public override bool SupportsDiscoveryEnumeration() => true;
}
