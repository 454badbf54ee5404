using Kv.Testing.Scheduling;

// Compiled into each test project by Directory.Build.targets.
[assembly: Xunit.CollectionBehavior(typeof(SlotCollectionFactory))]
[assembly: Xunit.TestCollectionOrderer(typeof(HeavyFirstOrderer))]
