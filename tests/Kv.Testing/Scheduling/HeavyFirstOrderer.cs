using Xunit.Sdk;
using Xunit.v3;

namespace Kv.Testing.Scheduling;

/// <summary>Starts heavy classes first, so that a run does not end with one long class on an otherwise idle machine.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class HeavyFirstOrderer : ITestCollectionOrderer
{
    /// <inheritdoc/>
    public IReadOnlyCollection<TTestCollection> OrderTestCollections<TTestCollection>(IReadOnlyCollection<TTestCollection> testCollections)
        where TTestCollection : ITestCollection =>
    [
        .. testCollections
            .OrderByDescending(static each => each is IXunitTestCollection known && known.CollectionDefinition == typeof(SlotCollectionFactory.HeavyClass))
            .ThenBy(static each => each.UniqueID, StringComparer.Ordinal),
    ];
}
