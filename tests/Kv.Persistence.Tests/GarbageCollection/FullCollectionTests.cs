using Kv.Persistence.GarbageCollection;

namespace Kv.Persistence.Tests.GarbageCollection;

/// <summary>Runs without other tests, because no collection begins while one of theirs is running.</summary>
[Collection(NoGcScopeTests.Name)]
public sealed class FullCollectionTests
{
    [Fact]
    public void A_collection_of_all_generations_begins()
    {
        GC.Collect();                                          // waits for a background collection of earlier tests
        var collections = GC.CollectionCount(GC.MaxGeneration);

        FullCollection.Begin();

        Assert.True(GC.CollectionCount(GC.MaxGeneration) > collections);
    }
}
