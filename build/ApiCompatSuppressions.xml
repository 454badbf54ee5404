<?xml version="1.0" encoding="utf-8"?>
<!-- Parts of the server that were public in 0.5.0, and that neither its manual nor a PublicApi.txt names. -->
<Suppressions>
  <Suppression><DiagnosticId>CP0001</DiagnosticId><Target>T:Kv.Gateway.Http.HttpAccess</Target></Suppression>
  <Suppression><DiagnosticId>CP0001</DiagnosticId><Target>T:Kv.Gateway.Http.HttpEndpoints</Target></Suppression>
  <Suppression><DiagnosticId>CP0002</DiagnosticId><Target>M:Kv.Gateway.Logging.Log.ConsulWithoutCertificates(Microsoft.Extensions.Logging.ILogger,System.String)</Target></Suppression>
  <Suppression><DiagnosticId>CP0002</DiagnosticId><Target>M:Kv.Gateway.Logging.Log.ZooKeeperWithoutCertificates(Microsoft.Extensions.Logging.ILogger,System.String)</Target></Suppression>
</Suppressions>
