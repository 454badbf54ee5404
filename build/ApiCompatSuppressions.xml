<?xml version="1.0" encoding="utf-8"?>
<!-- The project's own xunit classes, which the package Kv.Simulation contained up to 0.3.0. -->
<Suppressions>
  <Suppression><DiagnosticId>CP0001</DiagnosticId><Target>T:Kv.Simulation.FullDiskTests</Target></Suppression>
  <Suppression><DiagnosticId>CP0001</DiagnosticId><Target>T:Kv.Simulation.RareSeedTests</Target></Suppression>
  <Suppression><DiagnosticId>CP0001</DiagnosticId><Target>T:Kv.Simulation.SimulationTests</Target></Suppression>
  <Suppression><DiagnosticId>CP0001</DiagnosticId><Target>T:Kv.Simulation.SlowDiskTests</Target></Suppression>
  <Suppression><DiagnosticId>CP0001</DiagnosticId><Target>T:Kv.Simulation.StorageTests</Target></Suppression>
  <Suppression><DiagnosticId>CP0001</DiagnosticId><Target>T:Kv.Simulation.Checkers.CheckerRuleTests</Target></Suppression>
  <Suppression><DiagnosticId>CP0001</DiagnosticId><Target>T:Kv.Simulation.Checkers.DataLossCheckerTests</Target></Suppression>
  <Suppression><DiagnosticId>CP0001</DiagnosticId><Target>T:Kv.Simulation.Checkers.RefusalTests</Target></Suppression>
  <Suppression><DiagnosticId>CP0001</DiagnosticId><Target>T:Kv.Simulation.Checkers.SurvivingHistoryTests</Target></Suppression>
  <Suppression><DiagnosticId>CP0001</DiagnosticId><Target>T:Kv.Simulation.Consul.ConsulTests</Target></Suppression>
  <Suppression><DiagnosticId>CP0001</DiagnosticId><Target>T:Kv.Simulation.ContinuousBackups.ContinuousBackupTests</Target></Suppression>
  <Suppression><DiagnosticId>CP0001</DiagnosticId><Target>T:Kv.Simulation.Recovery.RecoveryTests</Target></Suppression>
  <Suppression><DiagnosticId>CP0001</DiagnosticId><Target>T:Kv.Simulation.Tenants.TenantTests</Target></Suppression>
  <Suppression><DiagnosticId>CP0001</DiagnosticId><Target>T:Kv.Simulation.ZooKeeper.ZooHistoryTests</Target></Suppression>
  <Suppression><DiagnosticId>CP0001</DiagnosticId><Target>T:Kv.Simulation.ZooKeeper.ZooKeeperTests</Target></Suppression>
</Suppressions>
