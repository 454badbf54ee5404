using Kv.Testing.Scheduling;
using Xunit;

// Compiled into each test project by Directory.Build.targets.
[assembly: CollectionBehavior(typeof(SlotCollectionFactory))]
[assembly: TestCollectionOrderer(typeof(HeavyFirstOrderer))]
